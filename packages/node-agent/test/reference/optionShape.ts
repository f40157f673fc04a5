/**
 * What the declaration of an option says besides its comment: its type in short, whether it is required, and its
 * default.
 */
import { Duration } from "effect"
import type { CallExpression, Node } from "oxc-parser"

import { lookUp, membersOf, referent, type Syntax, textOf } from "./declarations.ts"

export interface Shape {
  readonly type: string
  readonly isOptional?: boolean
  /** The expression of the default, where the schema has one. */
  readonly fallback?: Syntax
}

const shortTypes: ReadonlyArray<readonly [RegExp, string]> = [
  [/^(Time|TimeInput|Duration\.Input)$/, "time"],
  [/^(string|NodeId|Schema\.(NonEmpty)?String)$/, "string"],
  [/^(number|Schema\.(Int|Finite|Natural))$/, "number"],
  [/^(boolean|Schema\.Boolean)$/, "boolean"],
  [/^(bigint)$/, "bigint"],
  [/^(Readonly<Record<|Schema\.Record\()/, "object"],
  [/^(ReadonlyArray<|readonly \[|Schema\.(NonEmpty)?Array\()/, "array"],
  [/^(\(.*\) =>|\w+Function<|On[A-Z]\w+$)/, "function"]
]

const oneOf = (shapes: ReadonlyArray<Shape>): Shape => ({
  type: [...new Set(shapes.map(({ type }) => type))].filter((type) => type !== "`undefined`").join(", ")
})

/** The shape of a member of a type, or of a field of a schema. */
export const shapeOf = ({ node, source }: Syntax): Shape => {
  const of = (part: Node) => shapeOf({ source, node: part })
  const text = textOf({ source, node })
  if (node.type === "TSPropertySignature" && node.typeAnnotation)
    return { ...of(node.typeAnnotation.typeAnnotation), isOptional: node.optional }
  if (node.type === "TSMethodSignature") return { type: "function", isOptional: node.optional }
  if (node.type === "TSUnionType") return oneOf(node.types.map(of))
  if (node.type === "ArrowFunctionExpression") return of(node.body)
  if (node.type === "TSSatisfiesExpression") return of(node.expression)
  const short = shortTypes.find(([pattern]) => pattern.test(text))
  if (short !== undefined) return { type: short[1] }
  if (node.type.startsWith("TS")) return shapeOfType({ source, node })
  if (node.type === "CallExpression") return shapeOfCall(source, node)
  if (node.type === "ArrayExpression") return oneOf(node.elements.filter((part) => part !== null).map(of))
  const found = referent({ source, node })
  return found ? shapeOf(found) : { type: `\`${text}\`` }
}

const shapeOfType = ({ node, source }: Syntax): Shape => {
  if (/^TS(Intersection|TypeLiteral|Interface)/.test(node.type)) return { type: "object" }
  const text = textOf({ source, node: node.type === "TSTypeReference" ? node.typeName : node })
  const alias = lookUp(source, text)
  if (alias && /^TS(Function|Union)Type$/.test(alias.node.type)) return shapeOf(alias)
  return { type: `\`${text.replaceAll("`", '"').replace("${number}", "N")}\`` }
}

const shapeOfCall = (source: Syntax["source"], { arguments: [first, second], callee }: CallExpression): Shape => {
  const at = (node: Node) => ({ source, node })
  const of = (node: Node) => shapeOf(at(node))
  const name = textOf(at(callee))
  if (name === "duration") return { type: "time", isOptional: true, fallback: at(first) }
  if (name === "withDefault") return { ...of(first), isOptional: true, fallback: at(second) }
  if (/^Schema\.optional(Key)?$/.test(name)) return { ...of(first), isOptional: true }
  if (/^Schema\.(Literals|Union|RedactedFromValue)$/.test(name)) return of(first)
  if (name === "Schema.requiredKey") return { ...of(first), isOptional: false }
  if (name === "Schema.Redacted") return { type: "`Redacted`" }
  if (name === "Schema.declare") return of(guardedType(first))
  if (name === "Schema.Struct") {
    const names = membersOf(at(first)).map((member) => member.name)
    return { type: names.length > 5 ? "object" : `\`{ ${names.join(", ")} }\`` }
  }
  if (callee.type === "MemberExpression" && /\.(check|pipe|annotate)$/.test(name)) return of(callee.object)
  // A function that makes a field takes its default first.
  const made = of(callee)
  return made.fallback ? { ...made, fallback: at(first) } : made
}

/** The `T` of `(input): input is T => ...`. */
const guardedType = (guard: Node): Node => {
  const predicate = guard.type === "ArrowFunctionExpression" ? guard.returnType?.typeAnnotation : undefined
  return (predicate?.type === "TSTypePredicate" ? predicate.typeAnnotation?.typeAnnotation : undefined) ?? guard
}

/** The value of a default: a number, a boolean or a text. A call of `Duration` becomes text; anything else is undefined. */
const valueOf = (syntax: Syntax): unknown => {
  if (syntax.node.type === "Literal") return syntax.node.value
  const time = /^Duration\.(\w+)\(([\d_]+)\)$/.exec(textOf(syntax))
  if (time) return `${time[2].replaceAll("_", "")} ${time[1]}`
  const found = referent(syntax)
  return found && valueOf(found)
}

const unitMillis: Readonly<Record<string, number>> = { ms: 1, s: 1000, min: 60_000, h: 3_600_000 }

/** Whether the comment gives the default that the schema has, as in "Default 5 s." or "Default: none, and 1 with X." */
export const statesDefault = (comment: string, { fallback, type }: Shape): boolean => {
  const value = fallback && valueOf(fallback)
  if (value === undefined) return true
  const [, stated = "", unit = ""] =
    /\bdefault:? (?:[a-z ]+, and )?[`"]*([\w/.,-]*[\w/])[`"]*(?: (\w+))?/i.exec(comment) ?? []
  const amount = Number(stated.replaceAll(",", ""))
  if (type === "time") return amount * unitMillis[unit] === Duration.toMillis(value as Duration.Input)
  return typeof value === "number"
    ? amount === value
    : stated === (typeof value === "string" ? value : JSON.stringify(value))
}
