/** A misspelt option of a kind would leave its messages unchecked, so it is refused. */
import { checkOptions, OptionInvalid } from "@coterie/membership/options"
import { Effect, Predicate, Schema } from "effect"

import { shardSetOptions } from "../model/ShardsOptions.ts"
import type { ShardKindOptions } from "./Messages.ts"

const of = "ShardKind.make"
const ShardSet = Schema.Struct(shardSetOptions)
const messages = ["request", "reply", "error", "stream.request", "stream.item", "read.request", "read.reply"]

/** Returns the name and the number of shards. Throws `OptionInvalid`. */
export const checkKindOptions = ({ name, read = {}, shards, stream = {}, ...calls }: ShardKindOptions) => {
  for (const [prefix, group] of Object.entries({ "": calls, "stream.": stream, "read.": read }))
    for (const [key, value] of Object.entries<unknown>(group)) checkMessage(prefix + key, value)
  return Effect.runSync(checkOptions(of, ShardSet, { name, shards }))
}

const checkMessage = (option: string, value: unknown): void => {
  const refused = (problem: string) => new OptionInvalid({ of, option, detail: `${option} ${problem}` })
  if (!messages.includes(option))
    throw refused(`is not an option; the options are name, shards, ${messages.join(", ")}`)
  if (value === undefined || Schema.isSchema(value)) return
  if (option === "error") throw refused("must be a schema of Effect, which tells your errors from defects")
  if (!Predicate.isTagged(value, "Unchecked")) throw refused("must be a schema of Effect, or ShardKind.unchecked()")
}
