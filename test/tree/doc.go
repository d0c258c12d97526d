// Package tree holds the rules on the source tree itself: who may import whom, where goroutines
// start and the environment is read, what must be documented, how long a function may be. Each rule
// is code that walks the parsed tree, and each has a fixture under testdata that breaks it and
// must be found broken: a rule that never fires protects nothing.
//
// It judges syntax alone. It needs no build and knows no types, so a rule that would need them is
// written to miss a case rather than to accuse an innocent line.
//
// [Rules] lists the rules, and imports.go the permitted imports. The rules on shape and wording have these exceptions,
// and none for a single file or function:
//
//   - Tests must keep width, but not size or complexity: a table of cases is long, and a scenario has an if for each
//     assertion.
//   - documented and wording skip tests too, since they are neither imported nor read by operators.
//   - A switch over a value counts as one decision, because it is a table.
//   - The methods Error, Unwrap, Len, Less and Swap need no comment: their interfaces define them.
//   - Generated files are not checked for shape or comments.
package tree
