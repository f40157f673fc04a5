/** Reports a cluster that could not be surveyed, for a driver that has several. */
import { type Rule, rule } from "../../../diagnosis/core/rule.ts"

/** The rule of the engine with this prefix. Its fact is the error. */
export const unreadable = (engine: string): Rule<string> =>
  rule({
    code: `${engine}.unreadable`,
    level: "problem",
    detect: (error: string) => [{ members: [], error }],
    summary: ({ error }) => `it cannot be read (${error})`,
    page: {
      meaning: "One of several groups has never been read, so nothing is known about its members.",
      seen: "The group's configured node gives an error, or the inspection had no time left for the group.",
      remedy: "Start that node, or correct its URL."
    }
  })
