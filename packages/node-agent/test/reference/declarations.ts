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
export const textOf = ({ node, source }: Syntax): string => source.text.slice(node.start, node.end).replace(/\s+/g, " ")

const commentAbove = ({ comments, text }: Source, { start }: Node): string => {
  const comment = comments.findLast(({ end }) => end <= start)
  return comment?.value.startsWith("*") === true && text.slice(comment.end, start).trim() === ""
    ? comment.value.replace(/^ *\*/gm, "").replace(/\s+/g, " ").trim()
    : ""
}

/** What a name stands for in a file. A constant wins over a type of the same name, which is derived from it. */
export const lookUp = (source: Source, name: string): Declared | undefined => {
  const found = source.statements.flatMap((statement) => declaredBy(source, statement, name) ?? [])
  return found.find(({ node }) => node.type === "CallExpression") ?? found[0]
}

const declaredBy = (source: Source, statement: Source["statements"][number], name: string): Declared | undefined => {
  const is = (node: Node | undefined) => node?.type === "Identifier" && node.name === name
  const declared = (id: Node, node: Node) =>
    is(id) ? { source, node, name, comment: commentAbove(source, statement) } : undefined
  const node = statement.type === "ExportNamedDeclaration" ? (statement.declaration ?? statement) : statement
  if (node.type === "TSInterfaceDeclaration") return declared(node.id, node)
  if (node.type === "TSTypeAliasDeclaration") return declared(node.id, node.typeAnnotation)
  if (node.type === "VariableDeclaration") {
    const [{ id, init }] = node.declarations
    if (init === null) return undefined
    const isDestructured = id.type === "ObjectPattern" && id.properties.some(({ value }) => is(value))
    return isDestructured ? memberOf({ source, node: init }, name) : declared(id, init)
  }
  if (!("specifiers" in node) || node.source === null) return undefined
  const specifier = [...node.specifiers].find(({ local }) => is(local))
  const other = specifier && imported(source, node.source.value)
  if (other === undefined) return undefined
  return lookUp(other, specifier.type === "ImportSpecifier" ? textOf({ source, node: specifier.imported }) : name)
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
  if (node.type !== "MemberExpression" || /^(Schema|Duration)\./.test(textOf({ source, node }))) return undefined
  return memberOf({ source, node: node.object }, textOf({ source, node: node.property }))
}

const memberOf = (object: Syntax, name: string) => membersOf(object).find((member) => member.name === name)

/**
 * The members of an interface, an object type or a `Schema.Struct`. Throws for syntax that it cannot read, so that none
 * is missed.
 */
export const membersOf = (syntax: Syntax): ReadonlyArray<Declared> => [
  ...new Map(allMembers(syntax).map((member) => [member.name, member])).values()
]

const allMembers = ({ node, source }: Syntax): ReadonlyArray<Declared> => {
  const at = (part: Node) => ({ source, node: part })
  if (node.type === "TSPropertySignature" || node.type === "TSMethodSignature")
    return [{ source, node, name: textOf(at(node.key)), comment: commentAbove(source, node) }]
  if (node.type === "Property") {
    const comment = commentAbove(source, node) || (referent(at(node.value))?.comment ?? "")
    return [{ source, node: node.value, name: textOf(at(node.key)), comment }]
  }
  if (node.type === "TSInterfaceHeritage") return membersOfNamed(at(node.expression), node.typeArguments?.params)
  if (node.type === "TSTypeReference") return membersOfNamed(at(node.typeName), node.typeArguments?.params)
  const parts = partsOf(at(node))
  if (parts !== undefined) return parts.flatMap((part) => allMembers(at(part)))
  const found = referent(at(node))
  if (found === undefined) throw new Error(`cannot read the members of ${textOf(at(node))} in ${source.url.pathname}`)
  return allMembers(found)
}

/** The members of a type that is given by its name and arguments. */
const membersOfNamed = (name: Syntax, [of, keys]: ReadonlyArray<Node> = []): ReadonlyArray<Declared> => {
  const { source } = name
  const text = textOf(name)
  if (!["Pick", "Omit", "OptionsInput"].includes(text)) return allMembers(name)
  const members = allMembers({ source, node: of })
  if (text === "OptionsInput") return members
  const listed = textOf({ source, node: keys })
  return members.filter((member) => listed.includes(`"${member.name}"`) === (text === "Pick"))
}

/** The parts in which a piece of syntax has its members. */
const partsOf = ({ node, source }: Syntax): ReadonlyArray<Node> | undefined => {
  if (node.type === "TSInterfaceDeclaration") return [...node.extends, ...node.body.body]
  if (node.type === "TSTypeLiteral") return node.members
  if (node.type === "TSIntersectionType") return node.types
  if (node.type === "TSIndexedAccessType") return [node.objectType]
  if (node.type === "TSTypeQuery") return [node.exprName]
  if (node.type === "ObjectExpression") return node.properties
  if (node.type === "SpreadElement") return [node.argument]
  if (node.type === "MemberExpression" && /\.(fields|check)$/.test(textOf({ source, node }))) return [node.object]
  if (node.type !== "CallExpression") return undefined
  return textOf({ source, node: node.callee }) === "Schema.Struct" ? node.arguments : [node.callee]
}

/** A name that a file exports. A value and a type may share it, so it can have several declarations. */
export interface Exported {
  readonly name: string
  /** The comments on the re-exports that lead to it, such as a deprecation. */
  readonly notes: ReadonlyArray<string>
  readonly declarations: ReadonlyArray<Declared>
  /** Whether a re-export on the way passes on only its type. */
  readonly isTypeOnly?: boolean
}

const declarationsIn = (source: Source, statement: Source["statements"][number]): ReadonlyArray<Declared> => {
  const whole = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement
  const nodes = whole?.type === "VariableDeclaration" ? whole.declarations : [whole]
  return nodes.flatMap((node) =>
    node?.id?.type === "Identifier"
      ? { source, node, name: node.id.name, comment: commentAbove(source, statement) }
      : []
  )
}

const exportsIn = (source: Source, wanted?: string): ReadonlyArray<Exported> => {
  const statements = source.statements.filter(({ type }) => type === "ExportNamedDeclaration")
  const isWanted = (name: string) => name === (wanted ?? name)
  const declared = statements.flatMap((one) => declarationsIn(source, one)).filter(({ name }) => isWanted(name))
  const passedOn = statements.flatMap((statement) =>
    statement.specifiers
      .filter(({ exported }) => isWanted(exported.name))
      .map((specifier) => {
        const origin = originOf(source, statement, specifier.local.name)
        const own = [specifier, statement].map((node) => commentAbove(source, node))
        const isTypeOnly =
          origin.isTypeOnly === true || [specifier, statement].some((node) => node.exportKind === "type")
        return {
          name: specifier.exported.name,
          notes: [...own, ...origin.notes],
          declarations: origin.declarations,
          isTypeOnly
        }
      })
  )
  const byName = Map.groupBy(declared, ({ name }) => name)
  return [...Array.from(byName, ([name, declarations]) => ({ name, notes: [], declarations })), ...passedOn]
}

/** Follows a name in an `export { }` to the file that declares it. */
const originOf = (source: Source, statement: Source["statements"][number], name: string): Omit<Exported, "name"> => {
  if (statement.source !== null) return exportsIn(imported(source, statement.source.value), name)[0]
  for (const other of source.statements.filter(({ type }) => type === "ImportDeclaration")) {
    const specifier = other.specifiers.find(({ local }) => local.name === name)
    if (specifier !== undefined) return originOf(source, other, specifier.imported.name)
  }
  const declared = source.statements.flatMap((one) => declarationsIn(source, one))
  return { notes: [], declarations: declared.filter((one) => one.name === name) }
}

/** All that a file below `packages/` exports. */
export const exportsOf = (path: string): ReadonlyArray<Exported> => exportsIn(sourceAt(new URL(path, packages)))
