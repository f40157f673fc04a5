/** A misspelt option of a kind would leave its messages unchecked, so it is refused. */
import { assertKnown, checkOptions, OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Predicate, Schema } from "effect"

import { shardSetOptions } from "../model/ShardsOptions.ts"
import { type AnyRpcGroup, obeyed } from "./entities/methodCodecs.ts"
import type { ShardKindOptions } from "./Messages.ts"

const of = "ShardKind.make"
const ShardSet = Schema.Struct(shardSetOptions)
const known = ["name", "shards", "rpcs", "onExcessProperty", "request", "reply", "error", "stream", "read"]

/** Returns the name and the number of shards. Throws `OptionInvalid`. */
export const checkKindOptions = ({
  rpcs,
  ...options
}: ShardKindOptions & { readonly rpcs?: AnyRpcGroup | undefined }) => {
  assertKnown(of, known, options)
  assertKnown(of, ["request", "item"], options.stream, "stream.")
  assertKnown(of, ["request", "reply"], options.read, "read.")
  if (rpcs !== undefined) checkRpcs(rpcs, options)
  const { name, onExcessProperty, read = {}, shards, stream = {}, ...calls } = options
  if (![undefined, "ignore"].includes(onExcessProperty))
    throw refusing("onExcessProperty")('must be "ignore", or unset')
  for (const [prefix, group] of Object.entries({ "": calls, "stream.": stream, "read.": read }))
    for (const [key, value] of Object.entries<unknown>(group)) checkMessage(prefix + key, value)
  return Effect.runSync(checkOptions(of, ShardSet, { name, shards }))
}

const refusing = (option: string) => (problem: string) =>
  new OptionInvalid({ of, option, detail: `${option} ${problem}` })

const isGroup = (rpcs: unknown): boolean => Predicate.hasProperty(rpcs, "requests") && rpcs.requests instanceof Map

/** What Effect's own servers would obey must not be ignored: middleware may be an access check. */
const checkRpcs = (rpcs: AnyRpcGroup, options: ShardKindOptions): void => {
  const refused = refusing("rpcs")
  if (!isGroup(rpcs)) throw refused("must be an RpcGroup of effect/rpc")
  const beside = (["request", "reply", "error", "stream"] as const).find((option) => options[option] !== undefined)
  if (beside !== undefined)
    throw refusing(beside)("cannot be combined with rpcs, where each method has its own schemas")
  const checkAnnotations = (where: string, { annotations }: Pick<AnyRpcGroup, "annotations">): void => {
    for (const key of annotations.mapUnsafe.keys()) {
      const refusal = (reason: string) => refused(`has the annotation ${key} on ${where}; ${reason}`)
      const isObeyed = Object.values(obeyed).some((known) => known.key === key)
      if (key.startsWith("effect/cluster/")) throw refusal("only Effect's cluster supports it")
      if (isObeyed && annotations === rpcs.annotations) throw refusal("it belongs on each method, so use annotateRpcs")
      // OpenRpc's annotations only describe a method.
      if (!isObeyed && /^effect\/rpc\/(?!OpenRpc\/)/.test(key)) throw refusal("a kind does not support it")
    }
  }
  checkAnnotations("the group", rpcs)
  for (const rpc of rpcs.requests.values()) {
    checkAnnotations(rpc._tag, rpc)
    if (rpc.middlewares.size > 0)
      throw refused(`has middleware on ${rpc._tag}, which a kind does not run; do that work in the handler`)
  }
}

const checkMessage = (option: string, value: unknown): void => {
  const refused = refusing(option)
  if (value === undefined || Schema.isSchema(value)) return
  if (option === "error") throw refused("must be a schema of Effect, which tells your errors from defects")
  if (!Predicate.isTagged(value, "Unchecked")) throw refused("must be a schema of Effect, or ShardKind.unchecked()")
}
