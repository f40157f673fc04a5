/**
 * The names of election strategies. Users write `voters` and `store`; code, JSON and earlier releases know them as
 * `leased` and `lease`.
 */
import { Schema, SchemaGetter } from "effect"

const writtenNames: ReadonlyMap<string, string> = new Map([
  ["leased", "voters"],
  ["lease", "store"]
])

/** The name that users write for a strategy. */
export const strategyName = (strategy: string): string => writtenNames.get(strategy) ?? strategy

/** One of these strategies, by either of its names. A feature's own strategy keeps its name. */
export const strategyOf = (strategies: ReadonlyArray<string>) => {
  const names = [...new Set(strategies.map(strategyName))]
  const named = (word: string) =>
    strategies.includes(word) ? word : (strategies.find((known) => strategyName(known) === word) ?? word)
  return Schema.Literals([...new Set([...names, ...strategies])])
    .annotate({ message: `expected one of ${names.join(", ")}` })
    .pipe(
      Schema.decodeTo(Schema.String, {
        decode: SchemaGetter.transform(named),
        encode: SchemaGetter.passthrough()
      })
    )
}
