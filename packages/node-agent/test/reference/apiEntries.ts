/** What the API reference says about each public export: its import paths, kind, summary and source. */
import { readFileSync } from "node:fs"

import { type Declared, type Exported, exportsOf, referent, textOf } from "./declarations.ts"

const packages = new URL("../../../", import.meta.url)

export const manifestOf = (folder: string) =>
  JSON.parse(readFileSync(new URL(`${folder}/package.json`, packages), "utf8"))

/** One name of a package. */
export interface ApiEntry {
  readonly name: string
  readonly paths: ReadonlyArray<string>
  readonly kind: string
  readonly summary: string
  /** The file that declares it, below `packages/`. */
  readonly file: string
}

/** The first pattern that fits the start of a class's parent or of a constant's value gives its kind. */
const kinds = [
  [/^Context\.(Service|Reference)\b/, "service"],
  [/^((Schema|Data)\.(Tagged)?Error|\w*Error$)/, "error"],
  [/^(Schema\.|(configSchema|pathOf|secretOf)\()/, "schema"],
  [/^(Layer|HttpApiBuilder)\./, "layer"],
  [/^defineFeature\b/, "feature"],
  [/^(Effect\.fn|matrixPolicy\()/, "function"],
  [/^Effect\./, "effect"]
] as const

const kindOfValue = (value: Declared): string | undefined => {
  const { node } = value
  if (node.type === "TSAsExpression") return kindOfValue({ ...value, node: node.expression })
  if (/^(Arrow)?FunctionExpression$/.test(node.type)) return "function"
  if (node.type === "ObjectExpression")
    return node.properties.some(({ key }) => key?.name?.startsWith("layer") === true) ? "layers" : "object"
  const kind = kinds.find(([pattern]) => pattern.test(textOf(value)))?.[1]
  const original = kind === undefined && node.type === "Identifier" ? referent(value) : undefined
  return original === undefined ? kind : kindOfValue(original)
}

const kindOf = (declared: Declared): string => {
  const { node } = declared
  if (node.id.typeAnnotation && textOf({ ...declared, node: node.id.typeAnnotation }).startsWith(": Layer."))
    return "layer"
  if (node.type === "VariableDeclarator") return kindOfValue({ ...declared, node: node.init }) ?? "constant"
  if (node.type === "ClassDeclaration") {
    const hasLayer = node.body.body.some((member) => member.static === true && member.key?.name === "layer")
    return (node.superClass && kindOfValue({ ...declared, node: node.superClass })) ?? (hasLayer ? "service" : "class")
  }
  return node.type.includes("Function") ? "function" : "type"
}

/** A shorter first sentence, such as "One run.", is only a title. */
const summaryLengthMin = 30

/** The start of a doc comment, up to the end of a sentence. */
export const summaryOf = (comment: string): string => {
  const text = comment.split(/(?:^| )@(?:deprecated|example)\b/)[0].replace(/\{@link (\S+)\}/g, "`$1`")
  const ends = text.replace(/`[^`]*`/g, (code) => "x".repeat(code.length)).matchAll(/(?<!\be\.g|\bi\.e)\.(?= )/g)
  const end = ends.find(({ index }) => index >= summaryLengthMin)
  return end === undefined ? text : text.slice(0, end.index + 1)
}

const entryOf = ({ declarations, isTypeOnly, name, notes }: Exported, path: string): ApiEntry => {
  const main = declarations.find((one) => kindOf(one) !== "type") ?? declarations[0]
  const comments = [main, ...declarations].map(({ comment }) => comment)
  const summary = comments.map(summaryOf).find((text) => text !== "") ?? ""
  return {
    name,
    paths: [path],
    kind: isTypeOnly === true ? "type" : kindOf(main),
    summary:
      main.name === name
        ? summary
        : (notes.map(summaryOf).find(Boolean) ?? `Another name of \`${main.name}\`. ${summary}`),
    file: main.source.url.href.slice(packages.href.length)
  }
}

/** The exports of the paths that are meant for users, by name. A name that several paths export has one entry. */
export const apiEntries = (folder: string): ReadonlyArray<ApiEntry> => {
  const { exports, name: packageName } = manifestOf(folder)
  const entries = Object.entries(exports)
    .filter(([path]) => !/\*|\.json$|\/internal\//.test(path))
    .flatMap(([path, target]) =>
      exportsOf(`${folder}/${target["@coterie/source"]}`).map((one) => entryOf(one, packageName + path.slice(1)))
    )
  return Array.from(Map.groupBy(entries, ({ file, kind, name }) => `${name} ${kind} ${file}`).values())
    .map((same) => Object.assign(same[0], { paths: same.flatMap(({ paths }) => paths) }))
    .toSorted((a, b) => a.name.localeCompare(b.name, "en"))
}
