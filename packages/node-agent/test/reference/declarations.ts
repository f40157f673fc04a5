/** Finds declarations, their members and their doc comments in the packages' sources. */
import { readFileSync } from "node:fs"

import { type Node, parseSync } from "oxc-parser"

const packages = new URL("../../../", import.meta.url)

const parse = (url: URL) => {
  const text = readFileSync(url, "utf8")
  const { comments, program } = parseSync(url.pathname, text, { preserveParens: false })
  return { url, text, comments, statements: program.body }
}

type Source = ReturnType<typeof parse>

/** A piece of syntax, and the file in which its names are looked up. */
export interface Syntax {
  readonly source: Source
  readonly node: Node
}

/** A declaration, or a member of one. */
export interface Declared extends Syntax {
  readonly name: string
  readonly comment: string
}

const sources = new Map<string, Source>()

const sourceAt = (url: URL): Source => {
  const source = sources.get(url.href) ?? parse(url)
  sources.set(url.href, source)
  return source
}

/** The file behind an import; undefined for the packages of others. */
const imported = (from: Source, specifier: string): Source | undefined => {
  if (specifier.startsWith(".")) return sourceAt(new URL(specifier, from.url))
  const [scope, name, ...subpath] = specifier.split("/")
  if (scope !== "@coterie") return undefined
  const manifest = new URL(`${name}/package.json`, packages)
  const { exports } = JSON.parse(readFileSync(manifest, "utf8"))
  return sourceAt(new URL(exports[[".", ...subpath].join("/")]["@coterie/source"], manifest))
}

/** The source text on one line. */
export const textOf = ({ node, source }: Syntax): string =>
  source.text.slice(node.start, node.end).replace(/\s+/g, " ")

const commentAbove = ({ comments, text }: Source, { start }: Node): string => {
  const comment = comments.findLast(({ end }) => end <= start)
  return comment?.value.startsWith("*") === true && text.slice(comment.end, start).trim() === ""
    ? comment.value.replace(/^ *\*/gm, "").replace(/\s+/g, " ").trim()
    : ""
}

/** What a name stands for in a file. A constant wins over a type of the same name, which is derived from it. */
export const lookUp = (source: Source, name: string): Declared | undefined => {
  const is = (node: Node) => node.type === "Identifier" && node.name === name
  let type: Declared | undefined
  for (const statement of source.statements) {
    const node =
      statement.type === "ExportNamedDeclaration" ? (statement.declaration ?? statement) : statement
    const declared = (as: Node) => ({ source, node: as, name, comment: commentAbove(source, statement) })
    if (node.type === "TSInterfaceDeclaration" && is(node.id)) type = declared(node)
    if (node.type === "TSTypeAliasDeclaration" && is(node.id)) type = declared(node.typeAnnotation)
    if (node.type === "VariableDeclaration") {
      const [{ id, init }] = node.declarations
      if (init !== null && is(id)) return declared(init)
      if (
        init !== null &&
        id.type === "ObjectPattern" &&
        id.properties.some(({ value }) => value && is(value))
      )
        return memberOf({ source, node: init }, name)
    }
    if (node.type === "ImportDeclaration" || node.type === "ExportNamedDeclaration") {
      if (node.source === null || !node.specifiers.some(({ local }) => is(local))) continue
      const other = imported(source, node.source.value)
      return other && lookUp(other, name)
    }
  }
  return type
}

/** The declaration of this name in a file below `packages/`. */
export const declaration = (path: string, name: string): Declared => {
  const found = lookUp(sourceAt(new URL(path, packages)), name)
  if (found === undefined) throw new Error(`${path} does not declare ${name}`)
  return found
}

/** What a name or a member such as `Options.fields.interval` refers to, if it is ours. */
export const referent = ({ node, source }: Syntax): Declared | undefined => {
  if (node.type === "Identifier") return lookUp(source, node.name)
  if (node.type !== "MemberExpression" || /^(Schema|Duration)\./.test(textOf({ source, node })))
    return undefined
  return memberOf({ source, node: node.object }, textOf({ source, node: node.property }))
}

const memberOf = (object: Syntax, name: string) => membersOf(object).find((member) => member.name === name)

/** The members of an interface, an object type or a `Schema.Struct`. Throws for syntax that it cannot read, so that none is missed. */
export const membersOf = (syntax: Syntax): ReadonlyArray<Declared> => [
  ...new Map(allMembers(syntax).map((member) => [member.name, member])).values()
]

const allMembers = ({ node, source }: Syntax): ReadonlyArray<Declared> => {
  const text = (part: Node) => textOf({ source, node: part })
  const within = (...parts: ReadonlyArray<Node>) =>
    parts.flatMap((part) => allMembers({ source, node: part }))
  const named = (name: Node, [of, keys]: ReadonlyArray<Node> = []) => {
    const isListed = (member: Declared) => text(keys).includes(`"${member.name}"`)
    if (text(name) === "Pick") return within(of).filter(isListed)
    if (text(name) === "Omit") return within(of).filter((member) => !isListed(member))
    return within(text(name) === "OptionsInput" ? of : name)
  }
  if (node.type === "TSPropertySignature" || node.type === "TSMethodSignature")
    return [{ source, node, name: text(node.key), comment: commentAbove(source, node) }]
  if (node.type === "Property") {
    const value = { source, node: node.value }
    const comment = commentAbove(source, node) || (referent(value)?.comment ?? "")
    return [{ ...value, name: text(node.key), comment }]
  }
  if (node.type === "TSInterfaceDeclaration") return within(...node.extends, ...node.body.body)
  if (node.type === "TSInterfaceHeritage") return named(node.expression, node.typeArguments?.params)
  if (node.type === "TSTypeReference") return named(node.typeName, node.typeArguments?.params)
  if (node.type === "TSTypeLiteral") return within(...node.members)
  if (node.type === "TSIntersectionType") return within(...node.types)
  if (node.type === "TSIndexedAccessType") return within(node.objectType)
  if (node.type === "TSTypeQuery") return within(node.exprName)
  if (node.type === "ObjectExpression") return within(...node.properties)
  if (node.type === "SpreadElement") return within(node.argument)
  if (node.type === "MemberExpression" && /^(fields|check)$/.test(text(node.property)))
    return within(node.object)
  if (node.type === "CallExpression")
    return within(text(node.callee) === "Schema.Struct" ? node.arguments[0] : node.callee)
  const found = referent({ source, node })
  if (found === undefined)
    throw new Error(`cannot read the members of ${text(node)} in ${source.url.pathname}`)
  return allMembers(found)
}
