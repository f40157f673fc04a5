/** The `Swim` service over a running node. */
import { Effect } from "effect"

import type { Keyring } from "../keyring/Keyring.ts"
import { explainDoubt, explainFact } from "./core/table/explain.ts"
import { pickAlive } from "./core/table/memberTable.ts"
import { earlierDeaths, memberView } from "./core/table/view.ts"
import { wireLimits } from "./core/wire/limits.ts"
import type { RoundTrips } from "./roundTrips.ts"
import { AddressInvalid, BroadcastRefused, NotDead, Swim } from "./Swim.ts"
import type { Passages } from "./swimJoin.ts"
import type { SwimPublisher } from "./swimNews.ts"
import type { SwimNode } from "./swimNode.ts"

export const makeSwimOperations = (
  node: SwimNode,
  {
    publisher,
    passages,
    roundTrips
  }: { readonly publisher: SwimPublisher; readonly passages: Passages; readonly roundTrips: RoundTrips },
  keyring: Keyring | undefined
): Swim["Service"] => {
  const { driver, random, state } = node
  return Swim.of({
    setAddress: Effect.fn("Swim.setAddress")(function* (address) {
      if (state.admit({ ...state.self, address }) !== undefined) return yield* new AddressInvalid({ address })
      driver.dispatch({ _tag: "UpdateSelf", change: { address } })
    }),
    forceLeave: Effect.fn("Swim.forceLeave")(function* (id) {
      const isEarlier = earlierDeaths(state).some(({ fact }) => fact.id === id)
      const standing = memberView(state, id)?.standing ?? (isEarlier ? "dead" : "unknown")
      if (standing !== "dead") return yield* new NotDead({ id, state: standing })
      driver.dispatch({ _tag: "ForceLeave", id })
    }),
    broadcast: makeBroadcast(node, publisher),
    events: publisher.events,
    notices: publisher.notices,
    explain: Effect.fn("Swim.explain")((id) =>
      Effect.sync(() => {
        const view = memberView(state, id)
        if (view === undefined) return undefined
        const suspicion = explainDoubt(state, id, driver.nowMillis())
        const { generation, incarnation } = view.fact
        return {
          id,
          state: view.standing,
          generation,
          incarnation,
          reason: explainFact(view.fact),
          suspicion
        }
      })
    ),
    earlierDeaths: Effect.sync(() =>
      earlierDeaths(state).map(({ fact: { id }, sinceMillis }) => ({ id, sinceMillis }))
    ),
    health: Effect.sync(() => ({
      score: state.health.awareness,
      isolated: state.health.isolated,
      phase: state.phase,
      ...passages.lastJoin()
    })),
    size: Effect.sync(() => state.table.present),
    sample: (count, except) =>
      Effect.sync(() => pickAlive(state, count, random, ({ id }) => !except.has(id)).map(({ id }) => id)),
    rtt: (id) => Effect.sync(() => roundTrips.of(id, driver.nowMillis())),
    keyring
  })
}

const makeBroadcast = ({ driver, state }: SwimNode, publisher: SwimPublisher): Swim["Service"]["broadcast"] =>
  Effect.fn("Swim.broadcast")(function* (name, payload) {
    const refuse = (reason: BroadcastRefused["reason"], detail: string) =>
      new BroadcastRefused({ name, reason, detail })
    const most = wireLimits.eventNameCharactersMax
    if (name.length === 0 || name.length > most || !name.isWellFormed()) {
      return yield* refuse("bad_name", `its name must be 1 to ${most} characters of well-formed text`)
    }
    if (state.phase !== "member") {
      return yield* refuse("not_a_member", `this node is ${state.phase}`)
    }
    driver.dispatch({ _tag: "Broadcast", name, payload: Uint8Array.from(payload) })
    switch (publisher.takeRefusedBroadcast()) {
      case "QueueFull":
        return yield* refuse("queue_full", "too many broadcasts are on their way; try again later")
      case "TooLarge":
        return yield* refuse(
          "too_large",
          `it does not fit a packet of ${state.options.packetBytesMax} bytes; send a reference instead`
        )
      case undefined:
        return
    }
  })
