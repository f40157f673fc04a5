/** A rule's page, for the terminal and for the manual. */
import type { RuleInfo } from "@coterie/election/rules"
import { nearestWord } from "@coterie/membership/internal/core/nearestWord"

import { wrapWords } from "../../../../core/wrapWords.ts"

/** The rule with this code, in any case. Failing that, the rules whose code contains the text. */
export const matchRules = (rules: ReadonlyArray<RuleInfo>, text: string): ReadonlyArray<RuleInfo> => {
  const wanted = text.trim().toLowerCase().replace(/:.*/, "")
  const having = (matches: (code: string) => boolean) => rules.filter(({ code }) => matches(code.toLowerCase()))
  return (
    [
      having((code) => code === wanted),
      having((code) => code.startsWith(`${wanted}.`)),
      having((code) => code.includes(wanted))
    ].find(({ length }) => length > 0) ?? []
  )
}

/** The codes or the prefix that a misspelt text probably means. It may lack the prefix, or have a wrong one. */
export const similarCodes = (rules: ReadonlyArray<RuleInfo>, text: string): ReadonlyArray<string> => {
  const codes = rules.map(({ code }) => code)
  const whole = nearestWord(text, [...codes, ...codes.map((code) => code.replace(/\..*/, ""))])
  if (whole !== undefined) return [whole]
  const name = nearestWord(withoutPrefix(text), codes.map(withoutPrefix))
  return codes.filter((code) => withoutPrefix(code) === name)
}

const withoutPrefix = (code: string): string => code.replace(/^.*\./, "")

/** The first sentence of its page. */
export const summaryOf = ({ page }: RuleInfo): string => withoutLinks(page.meaning).split(/(?<=\.)\s+|\n/, 1)[0] ?? ""

const withoutLinks = (markdown: string): string => markdown.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, "$1")

const units = [
  [3_600_000, "h"],
  [60_000, "min"],
  [1000, "s"],
  [1, "ms"]
] as const

/** Its usual level, such as "outage", or "note, problem after 30 s". */
export const levelOf = ({ lasts = 0, level }: RuleInfo): string => {
  const [size, unit] = units.find(([millis]) => lasts % millis === 0) ?? units[3]
  return lasts === 0 || level === "note" ? level : `note, ${level} after ${lasts / size} ${unit}`
}

/** The parts of the page, each with its title. */
export const pageOf = ({ page }: RuleInfo): ReadonlyArray<readonly [title: string, text: string]> => [
  ["What it means", page.meaning],
  ["How it is seen", page.seen],
  ["What to do", page.remedy]
]

/** Markdown as indented lines of at most 80 columns. What stands in backticks is never broken, so that it can be copied. */
export const wrapped = (markdown: string): ReadonlyArray<string> =>
  withoutLinks(markdown)
    .split("\n")
    .flatMap((paragraph) => {
      const words = paragraph.match(/(?:`[^`]*`|\S)+/g)
      return words === null ? "" : wrapWords(words, 80, "  ")
    })
