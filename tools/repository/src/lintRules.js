/** The house rules that oxlint does not have. This file is JavaScript, so that any Node can load it. */

const oneValuePerDeclaration = {
  create: (context) => ({
    VariableDeclarator(node) {
      const value = node.init?.type === "TSAsExpression" ? node.init.expression : node.init
      if (node.id.type !== "ArrayPattern" || value?.type !== "ArrayExpression") return
      // `const [first] = [...set]` reads from an iterable.
      if (value.elements.some((element) => element?.type === "SpreadElement")) return
      context.report({ node, message: "Declare each value in a statement of its own." })
    }
  })
}

export default { meta: { name: "coterie" }, rules: { "one-value-per-declaration": oneValuePerDeclaration } }
