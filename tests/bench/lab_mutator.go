// Prints the mutants of tests/lib/lab_raft.go as JSON, for lab_mutants.py. It first removes the switches of the
// seeded bugs, which leaves the correct Raft. Each mutant is then one edit of that source: it leaves out a
// statement, a guard or an operand, changes a comparison, or is off by one. A mutant is named by its function and
// its edit, so it keeps its name when another part of the file changes.
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
	"regexp"
	"strings"
)

var (
	// Locks are left to the race detector, and the other names serve only the switches.
	ignored = regexp.MustCompile(`^(rf\.lock\.|rf\.deposed|rf\.heard|rf\.PreVote|rf\.canvass|rf\.isCalling|rf\.hasAccepted|rf\.replies|rf\.answered|rf\.hasQuorum)`)
	// These values have no order, so a test for equality has no neighbour.
	unordered = regexp.MustCompile(`\b(role|VotedFor|me|nil)\b`)

	comparisons = map[token.Token][]string{
		token.LSS: {"<="}, token.LEQ: {"<"}, token.GTR: {">="}, token.GEQ: {">"},
		token.EQL: {"<=", ">="}, token.NEQ: {"<", ">"},
	}
)

// An edit replaces the bytes from Start to End by Text.
type edit struct {
	Name  string `json:"name"`
	Start int    `json:"start"`
	End   int    `json:"end"`
	Text  string `json:"text"`
}

type source struct {
	text string
	file *ast.File
}

func parse(text string) source {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, 0)
	if err != nil {
		log.Fatal(err)
	}
	return source{text, file}
}

// of returns the text of a node. The positions of the first file in a set begin at 1.
func (s source) of(node ast.Node) string { return s.text[node.Pos()-1 : node.End()-1] }

// line returns the first line of a node.
func (s source) line(node ast.Node) string {
	line, _, _ := strings.Cut(s.of(node), "\n")
	return strings.TrimSuffix(line, " {")
}

func isLogical(expression *ast.BinaryExpr) bool {
	return expression.Op == token.LAND || expression.Op == token.LOR
}

// neutral returns the operand that has no effect on a logical expression.
func neutral(expression *ast.BinaryExpr) string { return fmt.Sprint(expression.Op == token.LAND) }

func isConstant(text string) bool { return text == "true" || text == "false" }

// ---- the correct Raft ----

// simplified returns a simpler text for the node, and true, if its value is known while all switches are off.
func (s source) simplified(node ast.Node) (string, bool) {
	switch node := node.(type) {
	case *ast.IndexExpr:
		return "false", s.of(node.X) == "has"
	case *ast.ParenExpr:
		return s.of(node.X), isConstant(s.of(node.X))
	case *ast.UnaryExpr:
		return fmt.Sprint(s.of(node.X) == "false"), isConstant(s.of(node.X))
	case *ast.BinaryExpr:
		for _, pair := range [][2]string{{s.of(node.X), s.of(node.Y)}, {s.of(node.Y), s.of(node.X)}} {
			if isLogical(node) && pair[0] == neutral(node) {
				return pair[1], true
			} else if isLogical(node) && isConstant(pair[0]) {
				return pair[0], true
			}
		}
	case *ast.CaseClause:
		return "", len(node.List) == 1 && s.of(node.List[0]) == "false"
	case *ast.IfStmt:
		if s.of(node.Cond) == "true" {
			return s.of(node.Body), true
		} else if node.Else != nil {
			return s.of(node.Else), s.of(node.Cond) == "false"
		}
		return "{}", s.of(node.Cond) == "false"
	}
	return "", false
}

func (s source) withoutSwitches() source {
	text := s.text
	ast.Inspect(s.file, func(node ast.Node) bool {
		if simpler, isKnown := s.simplified(node); isKnown && text == s.text {
			text = s.text[:node.Pos()-1] + simpler + s.text[node.End()-1:]
		}
		return true
	})
	if text == s.text {
		return s
	}
	return parse(text).withoutSwitches()
}

// ---- the mutants ----

type mutator struct {
	source
	function string
	edits    []edit
	names    map[string]int
}

func (m *mutator) add(node ast.Node, text, format string, values ...interface{}) {
	name := m.function + ": " + fmt.Sprintf(format, values...)
	if m.names[name]++; m.names[name] > 1 {
		name += fmt.Sprintf(" (%d)", m.names[name])
	}
	m.edits = append(m.edits, edit{name, int(node.Pos() - 1), int(node.End() - 1), text})
}

func (m *mutator) replace(node ast.Node, text string) {
	m.add(node, text, "%s => %s", m.of(node), text)
}

// force gives a condition a fixed value. The condition stays in the text, since Go refuses unused variables.
func (m *mutator) force(condition ast.Expr, value string) {
	operator := map[string]string{"true": "||", "false": "&&"}[value]
	m.add(condition, fmt.Sprintf("(%s %s (%s))", value, operator, m.of(condition)), "%s => %s", m.of(condition), value)
}

func (m *mutator) mutateStatements(statements []ast.Stmt) {
	for _, statement := range statements {
		switch statement := statement.(type) {
		case *ast.ExprStmt, *ast.GoStmt, *ast.IncDecStmt:
			if !ignored.MatchString(m.of(statement)) {
				m.add(statement, "if false { "+m.of(statement)+" }", "without %s", m.line(statement))
			}
		case *ast.AssignStmt:
			for i, target := range statement.Lhs {
				if statement.Tok == token.ASSIGN && !ignored.MatchString(m.of(target)) {
					m.add(target, "_", "without %s = %s", m.of(target), m.line(statement.Rhs[i]))
				}
			}
		}
	}
}

func (m *mutator) mutateBinary(expression *ast.BinaryExpr) {
	left, right := m.of(expression.X), m.of(expression.Y)
	for _, operand := range []ast.Expr{expression.X, expression.Y} {
		inner, isBinary := operand.(*ast.BinaryExpr)
		if isLogical(expression) && !(isBinary && inner.Op == expression.Op) {
			m.force(operand, neutral(expression))
		}
	}
	if !unordered.MatchString(m.of(expression)) {
		for _, operator := range comparisons[expression.Op] {
			m.replace(expression, left+" "+operator+" "+right)
		}
	}
	if right == "1" && (expression.Op == token.ADD || expression.Op == token.SUB) {
		m.replace(expression, left)
	}
}

// mutateArguments makes each index that is passed to a method of the peer, or put into a message, off by one.
func (m *mutator) mutateArguments(whole ast.Node, arguments []ast.Expr) {
	isIndex := regexp.MustCompile(`^(index$|rf\.last\(\)$|rf\.commit$|args\.(PrevLogIndex|LeaderCommit))`)
	for _, argument := range arguments {
		for _, offset := range []string{"+1", "-1"} {
			if text := m.of(argument); isIndex.MatchString(text) {
				name := strings.FieldsFunc(m.of(whole), func(c rune) bool { return c == '(' || c == '{' })[0]
				m.add(argument, text+offset, "%s gets %s%s", name, text, offset)
			}
		}
	}
}

func (m *mutator) visit(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.BlockStmt:
		m.mutateStatements(node.List)
	case *ast.CaseClause:
		for _, condition := range node.List {
			m.force(condition, "false")
		}
		m.mutateStatements(node.Body)
	case *ast.IfStmt:
		if ignored.MatchString(m.of(node.Cond)) {
			return false
		}
		// A guard either ends the work early, or encloses it. Without the guard, the work is always done.
		switch node.Body.List[len(node.Body.List)-1].(type) {
		case *ast.ReturnStmt, *ast.BranchStmt:
			m.force(node.Cond, "false")
		default:
			m.force(node.Cond, "true")
		}
	case *ast.BinaryExpr:
		m.mutateBinary(node)
	case *ast.CallExpr:
		if m.of(node.Fun) != "rf.termAt" {
			m.mutateArguments(node, node.Args)
		}
	case *ast.CompositeLit:
		m.mutateArguments(node, node.Elts)
	}
	return true
}

func main() {
	text, err := os.ReadFile(os.Args[len(os.Args)-1])
	if err != nil {
		log.Fatal(err)
	}
	m := mutator{source: parse(string(text)).withoutSwitches(), names: map[string]int{}}
	for _, declaration := range m.file.Decls {
		if function, isFunction := declaration.(*ast.FuncDecl); isFunction && function.Recv != nil && !ignored.MatchString("rf."+function.Name.Name) {
			m.function = function.Name.Name
			ast.Inspect(function.Body, m.visit)
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(map[string]interface{}{"source": m.text, "mutants": m.edits}); err != nil {
		log.Fatal(err)
	}
}
