/**
 * Reads a YAML 1.2 (or JSON) file into values with positions.
 *
 * What the file may hold is bounded before it is decoded: number of values, depth, and no aliases, which could multiply
 * it.
 */
import { Predicate, type Schema } from "effect"
import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type Pair,
  parseDocument,
  type Scalar
} from "yaml"

import { mayBeSecretAt, shapeAt } from "./schemaKeys.ts"
import { type ConfigProblem, type Origin, type Path, pathKey, type SourceTree } from "./SourceTree.ts"
import { strayAround, type StrayCharacter, strayIn } from "./strayCharacters.ts"
import { syntaxProblems } from "./syntaxProblems.ts"

const depthMax = 16
const valuesMax = 10_000
const tooDeep = "is nested too deeply"

interface Reading {
  readonly position: (offset: number) => Origin
  readonly shapeOf: (path: Path) => ReturnType<typeof shapeAt>
  readonly mayBeSecret: (path: Path) => boolean
  readonly tree: SourceTree
  readonly problems: Array<ConfigProblem>
  /** The first stray character: who fixes that one, fixes the others in the same way. */
  stray?: ConfigProblem
  values: number
}

/** Reads a text; problems are in its order. `inSchema` gives the path in the schema for a path in the text. */
export const readYaml = (
  source: string,
  position: (line: number, column: number) => Origin,
  schema: Schema.Top,
  inSchema: (path: Path) => Path = (path) => path
): { readonly tree: SourceTree; readonly problems: ReadonlyArray<ConfigProblem> } => {
  // YAML knows the line ends of old Macs, and its parser does not.
  const text = source.replace(/\r(?!\n)/g, "\n")
  const lines = new LineCounter()
  const at = (offset: number): Origin => {
    const { col, line } = lines.linePos(offset)
    return position(Math.max(line, 1), Math.max(col, 1))
  }
  const tree: SourceTree = { value: {}, keys: new Map(), origins: new Map([[pathKey([]), position(1, 1)]]) }
  const document = parseBounded(text, lines)
  if (document === undefined) return { tree, problems: [{ origin: position(1, 1), path: [], message: tooDeep }] }
  const syntax = syntaxProblems(text, document.errors)
  if (syntax.length > 0)
    return {
      tree,
      problems: syntax.map(({ message, offset }) => ({ origin: at(offset), path: [], message }))
    }
  const reading: Reading = {
    position: at,
    shapeOf: (path) => shapeAt(schema, inSchema(path)),
    mayBeSecret: (path) => mayBeSecretAt(schema, inSchema(path)),
    tree,
    problems: [],
    values: 0
  }
  if (document.contents !== null) {
    const value = readNode(reading, document.contents, [])
    if (Predicate.isObject(value)) Object.assign(tree.value, value)
    else if (value !== undefined && reading.problems.length === 0)
      reading.problems.push({
        origin: position(1, 1),
        path: [],
        message: 'expected keys at the top, such as "cluster: prod"'
      })
  }
  return { tree, problems: reading.stray === undefined ? reading.problems : [reading.stray] }
}

/** The parser recurses: a hostile depth overflows its stack, which it throws or reports; undefined then. */
const parseBounded = (text: string, lineCounter: LineCounter): Document | undefined => {
  try {
    const document = parseDocument(text, {
      lineCounter,
      version: "1.2",
      prettyErrors: false,
      logLevel: "error"
    })
    return document.errors.some(({ message }) => message.includes("call stack")) ? undefined : document
  } catch {
    return undefined
  }
}

const refuse = (reading: Reading, node: Node, path: Path, message: string): undefined => {
  reading.problems.push({ origin: reading.position(node.range?.[0] ?? 0), path, message })
  return undefined
}

const readNode = (reading: Reading, node: Node, path: Path): unknown => {
  reading.values += 1
  if (reading.values === valuesMax) return refuse(reading, node, path, `more than ${valuesMax} values`)
  if (reading.values > valuesMax) return undefined
  if (path.length > depthMax) return refuse(reading, node, path, tooDeep)
  if (node.range && path.length > 0) reading.tree.origins.set(pathKey(path), reading.position(node.range[0]))
  if (isAlias(node)) return refuse(reading, node, path, "is an alias; write the value out")
  if (isSeq<Node | null>(node))
    return node.items.map((item, index) => (item === null ? undefined : readNode(reading, item, [...path, index])))
  if (isMap<Node, Node | null>(node)) return readMap(reading, node.items, path)
  return isScalar(node) ? readScalar(reading, node, path) : refuse(reading, node, path, "is not a value")
}

/**
 * Without quotes, `17` and `true` are text where text belongs; an empty value, as in a section whose lines are all
 * comments, is the default.
 */
const readScalar = (reading: Reading, node: Scalar, path: Path): unknown => {
  if (hidesText(node) && reading.shapeOf(path) === "text" && reading.mayBeSecret(path))
    return refuse(reading, node, path, "begins with !, & or #; put the value in quotes")
  if (node.value === null || node.type !== "PLAIN") return node.value ?? undefined
  const { source = "" } = node
  if (isStray(reading, node, strayAround(source))) return undefined
  return reading.shapeOf(path) === "text" ? source : node.value
}

/** YAML takes `!abc` for a tag, `&abc` for an anchor and `#abc` for a comment, so such a secret would be lost. */
const hidesText = ({ anchor, comment, source, tag }: Scalar): boolean =>
  anchor !== undefined ||
  (tag !== undefined && (source === "" || tag !== "tag:yaml.org,2002:str")) ||
  (source === "" && /^\S/.test(comment ?? ""))

/** A secret has become part of a key, as in `{ pin:1234 }`, where it would be lost or quoted as an unknown key. */
const runsIntoSecret = (reading: Reading, key: string, value: Node | null, path: Path): boolean => {
  const mayHoldValue = value === null || (/[:=]/.test(key) && reading.shapeOf(path) === "section")
  return mayHoldValue && reading.shapeOf([...path, key]) === undefined && reading.mayBeSecret([...path, key])
}

const isStray = (reading: Reading, node: Node, stray: StrayCharacter | undefined): boolean => {
  if (stray === undefined) return false
  const origin = reading.position((node.range?.[0] ?? 0) + stray.offset)
  reading.stray ??= { origin, path: [], message: stray.message }
  return true
}

const polluting = new Set(["__proto__", "constructor", "prototype"])

const readMap = (reading: Reading, pairs: ReadonlyArray<Pair<Node, Node | null>>, path: Path): unknown => {
  const record: Record<string, unknown> = {}
  for (const { key, value } of pairs) {
    if (!isScalar(key) || typeof key.value !== "string") {
      refuse(reading, key, path, "expected a key that is text; put it in quotes")
    } else if (runsIntoSecret(reading, key.value, value, path)) {
      refuse(
        reading,
        key,
        path,
        'expected "key: value", with a space after the colon; put a value with a comma in quotes'
      )
    } else if (polluting.has(key.value)) {
      refuse(reading, key, [...path, key.value], "is not allowed as a key")
    } else if (key.type !== "PLAIN" || !isStray(reading, key, strayIn(key.value))) {
      const at = [...path, key.value]
      if (key.range) reading.tree.keys.set(pathKey(at), reading.position(key.range[0]))
      const read = value === null ? undefined : readNode(reading, value, at)
      if (read !== undefined) record[key.value] = read
    }
  }
  return record
}
