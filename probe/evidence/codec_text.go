package evidence

import (
	"strings"
	"unicode"
)

// maxWireString is the most bytes of a name or an error's text.
const maxWireString = 200

// text is what the node calls something: a link, a chain, a sysctl.
func (w *wire) text(s *string) {
	if w.writing {
		w.phrase(s)
	} else if name := w.named(); name != nil {
		*s = name.asWord()
	}
}

// named reads the place of a name in the table; nil for the empty one.
func (w *wire) named() *wireName {
	var at uint64
	number(w, &at)
	if at > uint64(len(w.names)) {
		w.bad = true
	}
	if w.bad || at == 0 {
		return nil
	}
	return &w.names[at-1]
}

// wireName is a name that was read. Thousands of records may share it, so it is made harmless once.
type wireName struct {
	text, word string
	isWord     bool // word is known
}

func (n *wireName) asWord() string {
	if !n.isWord {
		n.word, n.isWord = word(n.text), true
	}
	return n.word
}

// phrase is a name or a text: its place in the table of names, from 1; 0 is the empty one.
func (w *wire) phrase(s *string) {
	if !w.writing {
		if name := w.named(); name != nil {
			*s = name.text
		}
		return
	}
	var at uint64
	if *s != "" {
		known := false
		if at, known = w.index[*s]; !known {
			w.strings = append(w.strings, *s)
			at = uint64(len(w.strings))
			w.index[*s] = at
		}
	}
	number(w, &at)
}

// stringTable holds all names, each behind its length. What would confuse a terminal or a log is
// replaced while writing and refused while reading.
func (w *wire) stringTable() {
	if w.writing {
		for _, s := range w.strings {
			s = printable(s)
			w.b = append(append(w.b, byte(len(s))), s...)
		}
		return
	}
	for len(w.b) > 0 && !w.bad {
		var n byte
		wireByte(w, &n)
		s := string(w.take(int(n)))
		if w.bad = w.bad || s != printable(s); !w.bad {
			w.names = append(w.names, wireName{text: s})
		}
	}
}

// Printable replaces what could steer the terminal of whoever reads a text, or begin another line of it. Agents quote
// what others told them, such as the names in a certificate, and findings and Events quote the agents.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == unicode.ReplacementChar {
			return '?'
		}
		return r
	}, text)
}

// Plain is Printable that also breaks what chats and mails make of a text: findings are sent there, and quote what
// anybody may have written, such as the names in a certificate. In Slack <!channel> calls everybody, and a link can
// read like another one.
func Plain(text string) string {
	text = Printable(text)
	if !strings.ContainsAny(text, "<>(") { // Replace would copy it twice
		return text
	}
	return markup.Replace(text)
}

var markup = strings.NewReplacer("<", "‹", ">", "›", "](", "] (")

// printable is Printable for names, which are short.
func printable(s string) string {
	if s = Printable(s); len(s) > maxWireString {
		s = strings.ToValidUTF8(s[:maxWireString], "")
	}
	return s
}

// word makes a name harmless in a command: findings name commands with links and sysctls in them, and people paste
// those into shells as root. Any agent can call its links what it likes.
func word(name string) string {
	if strings.HasPrefix(name, "-") { // an option
		name = "?" + name[1:]
	}
	if !strings.ContainsFunc(name, isActive) {
		return name
	}
	return strings.Map(func(r rune) rune {
		if isActive(r) {
			return '?'
		}
		return r
	}, name)
}

// isActive reports whether a character may mean something to a shell, or to sysctl.
func isActive(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("?._-:+/@,*^%[]", r)
}
