/** Checks a source tree against the schema and words what is wrong for the operator who wrote it. */
import { nearestWord } from "@coterie/membership/internal/core/nearestWord"
import { Result, Schema, type SchemaAST, SchemaIssue } from "effect"

import { unknownKey } from "../configValues.ts"
import { remedyFor } from "../unknownSettings.ts"
import { mayBeSecretAt, secretOfFileAt } from "./schemaKeys.ts"
import { type ConfigProblem, originOf, type Path, pathKey, type SourceTree, valueAt } from "./SourceTree.ts"

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()

type Options = SchemaAST.ParseOptions & { readonly tree?: SourceTree }

const optionsFor = (tree: SourceTree): Options => ({ errors: "all", onExcessProperty: "error", tree })

/**
 * Lets the check of one section ask about a key of another, even while that one is invalid. Outside of `decodeConfig`,
 * any key may be set.
 */
export const maySet = ({ tree }: Options, key: string): boolean =>
  tree === undefined || (valueAt(tree.value, key.split(".")) ?? undefined) !== undefined

/** The configuration, or everything that is wrong with it in the order of the schema, one problem per key. */
export const decodeConfig = <Config>(
  schema: Schema.Codec<Config, unknown>,
  tree: SourceTree
): Result.Result<Config, ReadonlyArray<ConfigProblem>> =>
  Result.mapError(Schema.decodeResult(schema)(tree.value, optionsFor(tree)), ({ issue }) => {
    const seen = new Set<string>()
    return formatIssue(issue).issues.flatMap(({ message: given, path: at = [] }) => {
      // The message of `required` is lost where the schema transforms its value.
      const message = given === "Missing key" ? "is required" : given
      const path = at.map((segment) => (typeof segment === "object" ? segment.key : segment))
      if (seen.has(pathKey(path))) return []
      seen.add(pathKey(path))
      if (!message.startsWith(unknownKey))
        return [
          {
            origin: originOf(tree.origins, path),
            path,
            message: `${message}${got(schema, tree, path, message)}${valueRemedy(tree, path, message)}${orFile(schema, path, message)}`
          }
        ]
      const remedy = remedyFor(path)
      const meant =
        remedy !== undefined
          ? undefined
          : nearestWord(String(path.at(-1)), message.slice(unknownKey.length).split(", "))
      // A key that is misspelt is not missing as well.
      if (meant !== undefined) seen.add(pathKey([...path.slice(0, -1), meant]))
      return [
        {
          origin: tree.keys.get(pathKey(path)) ?? originOf(tree.origins, path),
          path,
          message: meant === undefined ? (remedy ?? message) : `unknown key; did you mean ${meant}?`
        }
      ]
    })
  })

/** The remedy for a value that is not among the expected ones. */
const valueRemedy = (tree: SourceTree, path: Path, message: string): string => {
  const value = valueAt(tree.value, path)
  if (typeof value !== "string" || !message.startsWith("expected")) return ""
  const remedy = remedyFor(path, value)
  return remedy === undefined ? "" : `; ${value} ${remedy}`
}

const orFile = (schema: Schema.Top, path: Path, message: string): string => {
  const key = `${String(path.at(-1))}_file`
  const hasFile = message === "is required" && secretOfFileAt(schema, [...path.slice(0, -1), key]) !== undefined
  return hasFile ? `, unless ${key} is set in the configuration file or the environment` : ""
}

const secretName = /password|secret|token|keys?$/i

/** The value as written, if it helps and is not a secret. */
const got = (schema: Schema.Top, tree: SourceTree, path: Path, message: string): string => {
  if (!message.startsWith("expected") || path.some((segment) => secretName.test(String(segment)))) return ""
  const value = valueAt(tree.value, path)
  if (value === undefined || value === null) return ""
  if (typeof value === "object") return `, got ${Array.isArray(value) ? "a list" : "keys"}`
  if (mayBeSecretAt(schema, path)) return ""
  const shown = JSON.stringify(value).replace(/\/\/[^/@\s]*@/, "//***@")
  return `, got ${shown.length > 60 ? `${shown.slice(0, 60)}...` : shown}${inPlainLetters(value, message)}`
}

/**
 * Full-width letters, ligatures and the like are easily mistaken for plain letters. In names, ü does not count as a
 * letter either.
 */
const inPlainLetters = (value: unknown, message: string): string => {
  if (typeof value !== "string") return ""
  if (value.normalize("NFKC") !== value) return "; type it in plain letters"
  const [foreign] = /\P{ASCII}/u.exec(value) ?? []
  return foreign !== undefined && /letters|ASCII/.test(message) ? `; "${foreign}" is not ASCII` : ""
}
