/** Reads and compares the passwords and permissions of ACL users. */
import type { UserAccess } from "../ClusterSurvey.ts"
import { fieldsOf, listOf, textOf } from "./replies.ts"

/** Hides a text, so that it can only be compared. */
type Digest = (text: string) => string

/** Other words, such as `sanitize-payload`, come and go with the server's version. */
const ruleStart = /^([-+~&(]|%|db=|resetdbs$)/

/** Reads `ACL LIST`. */
export const readAccess = (reply: unknown, digest: Digest): Readonly<Record<string, UserAccess>> =>
  Object.fromEntries(
    listOf(reply).map((line) => {
      // A selector stands in parentheses.
      const [, name = "", ...words] = textOf(line).match(/\(.*?\)(?= |$)|\S+/g) ?? []
      const hashes = words.includes("on") ? words.filter((word) => word.startsWith("#")).map(digest) : []
      const rules = words.filter((word) => ruleStart.test(word) && word !== "-@all")
      const isOpen = words.includes("on") && words.includes("nopass")
      return [name, { ...(!isOpen && { passwords: hashes }), rules: rules.map((rule) => hidden(rule, digest)) }]
    })
  )

/** A pattern names an application's keys or channels. */
const hidden = (rule: string, digest: Digest): string => {
  if (/^([-+]|db=|resetdbs$|[~&]\*$)/.test(rule)) return rule
  if (!rule.startsWith("("))
    return rule.replace(/^(.*?[~&])(.*)/, (_, kind: string, pattern: string) => kind + digest(pattern))
  const words = rule
    .slice(1, -1)
    .split(" ")
    .filter((word) => ruleStart.test(word))
  return `(${digest(words.toSorted().join(" "))})`
}

/** What the answer of `CONFIG GET` shows of the default user. */
export const readDefaultPassword = (settings: unknown, digest: Digest): Readonly<Record<string, UserAccess>> => {
  const password = textOf(fieldsOf(settings).get("requirepass"))
  return password === "" ? {} : { default: { passwords: [digest(password)] } }
}

/** The rule that makes any other grant of its kind needless. */
const widest = (rule: string): string => ({ "+": "+@all", "&": "&*" })[rule.charAt(0)] ?? "~*"

const isDenial = (rule: string): boolean => /^(-|db=|resetdbs$)/.test(rule)

/**
 * What a client that works with `wanted` might lack with `own`; undefined if nothing. Further passwords and grants do
 * no harm. Rules about commands count only with `comparesCommands`.
 */
export const lackOf = (
  own: UserAccess,
  wanted: UserAccess,
  comparesCommands: boolean
): "password" | "permission" | undefined => {
  // `requirepass` and the hashes of `ACL LIST` cannot be compared.
  if ((own.rules === undefined) !== (wanted.rules === undefined) || wanted.passwords?.length === 0) return undefined
  const { passwords } = own
  if (passwords !== undefined && (wanted.passwords?.some((one) => !passwords.includes(one)) ?? true)) return "password"
  const compared = ({ rules = [] }: UserAccess) => rules.filter((rule) => comparesCommands || !/^[-+(]/.test(rule))
  const has = compared(own)
  const needs = compared(wanted)
  const isCovered = (rule: string) =>
    // A selector is hidden whole, so it may grant anything.
    rule.startsWith("(")
      ? ["+@all", "~*", "&*"].every((one) => has.includes(one)) && !has.some(isDenial)
      : has.includes(widest(rule)) && !(rule.startsWith("+") && has.some(isDenial))
  const lacksGrant = needs.some((rule) => !isDenial(rule) && !has.includes(rule) && !isCovered(rule))
  return lacksGrant || has.some((rule) => isDenial(rule) && !needs.includes(rule)) ? "permission" : undefined
}
