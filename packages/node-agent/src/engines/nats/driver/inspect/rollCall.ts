/**
 * Asks by way of each server which servers answer. A route that drops its packets stays listed for a minute or more,
 * and only this shows it.
 */
import { Duration, Effect, Fiber } from "effect"

import { servingIn } from "../core/servers.ts"
import type { Contact, NatsPoll } from "../NatsSurvey.ts"
import { decoderOf, RollCallReply } from "../reports.ts"
import type { Inquiry } from "./askJetStream.ts"

/** Fewer servers lose their quorum with any route. The number of replies grows with the square of the servers. */
const serversMin = 3
const serversMax = 32
const replyTimeout = Duration.millis(1500)

const decodeReply = decoderOf(RollCallReply)

/**
 * Leaves out each server that gives no reply itself, as when the user may not ask. Undefined if there are too few or
 * too many servers, or no time.
 */
export const rollCall = Effect.fnUntraced(function* (
  { driver, left, optional, server }: Omit<Inquiry, "address" | "routed">,
  attempts: ReadonlyArray<Fiber.Fiber<Contact>>
): Effect.fn.Return<NatsPoll["heardBy"]> {
  const contacts = yield* Fiber.joinAll(attempts)
  const addresses = new Map(servingIn(contacts, server.cluster).map(({ address, info }) => [info.server_id, address]))
  if (addresses.size < serversMin || addresses.size > serversMax) return undefined
  if (Duration.isLessThan(yield* left, replyTimeout)) return undefined
  const callAt = Effect.fnUntraced(function* ([id, address]: readonly [string, string]) {
    const heard = new Set<string>()
    const add = (replies: ReadonlyArray<string>) => {
      const sender = decodeReply(replies.at(-1) ?? "")?.server.id
      if (sender !== undefined) heard.add(sender)
      return [...addresses.keys()].every((other) => heard.has(other))
    }
    const asking = driver.client.survey({ _tag: "RollCall" }, replyTimeout, add, address)
    yield* Effect.timeoutOption(optional("STATZ", asking), yield* left)
    return heard.has(id) ? [[id, heard] as const] : []
  })
  return new Map((yield* Effect.forEach(addresses, callAt, { concurrency: "unbounded" })).flat())
})
