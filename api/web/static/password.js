// The dialog for the server's password. Without it, the server sends findings in brief and no evidence.
import { get, setPassword } from './api.js';
import { el, note } from './dom.js';

const dialog = document.getElementById('unlock'),
  form = dialog.querySelector('form');

/** locked stands in place of what needs the password. */
export const locked = what =>
  note(
    `${what} need the password. `,
    el('button', { type: 'button', class: 'link unlock', onclick: () => dialog.showModal() }, 'Enter it'),
  );

/** submit keeps the password only if the server accepts it. The view is in the URL, so a reload loses nothing. */
async function submit(event) {
  event.preventDefault();
  setPassword(form.password.value.trim());
  const why = await get('overview').then(
    overview => overview.brief && 'The server does not accept this password.',
    e => `Cannot check the password: ${e.message}.`,
  );
  if (!why) return location.reload();
  setPassword('');
  form.why.value = why;
  form.password.select();
}

form.addEventListener('submit', submit);
form.cancel.addEventListener('click', () => dialog.close());
dialog.addEventListener('keydown', e => e.stopPropagation()); // Escape closes only the dialog
