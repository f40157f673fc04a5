/** A fleet whose agents keep the list of groups. */
import { cpSync, rmSync } from "node:fs"

import { assert } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, three, until } from "./fleet.ts"

export const emptyPlatform = Effect.fnUntraced(function* (
  joinsAs: "learner" | "voter",
  nodes: string[],
  profiles: Record<string, string[]> = {},
  voters = ["n1"]
) {
  const fleet = yield* makeFleet(joinsAs, {}, true, voters)
  fleet.state.profiles = profiles
  yield* fleet.start(...nodes)
  yield* fleet.says("status", new RegExp(`0 groups on ${nodes.length} nodes`))
  const powerOff = (...ids: string[]) =>
    Effect.forEach(ids, (id) => (fleet.state.down.add(id), fleet.stop(id)), { discard: true })
  const powerOn = (...ids: string[]) =>
    Effect.forEach(ids, (id) => (fleet.state.down.delete(id), fleet.start(id)), { discard: true })
  const has = (count: number) =>
    until(
      Effect.sync(() => fleet.replicas.length),
      (now) => now === count
    )
  /** The node's next founding waits until the returned promise is settled. */
  const holdFounding = (node: string) => {
    const gate = Promise.withResolvers<void>()
    const { founder } = fleet.hostOf(node)
    const held = { ...gate, hasBegun: false }
    fleet.state.faults[node] = {
      found: async (...given) => {
        held.hasBegun = true
        fleet.state.faults[node] = {}
        await gate.promise
        return founder.found(...given)
      }
    }
    return held
  }
  return { ...fleet, powerOff, powerOn, has, holdFounding }
})

export const withAcme = Effect.fnUntraced(function* (joinsAs: "learner" | "voter") {
  const fleet = yield* emptyPlatform(joinsAs, three)
  assert.match(yield* fleet.run("group create acme"), /^0: [^]*acme is whole, with 3 voters/)
  return fleet
})

/** Returns a function that puts the directory back as it is now. */
export const imageOf = (directory: string) => {
  cpSync(directory, `${directory}.image`, { recursive: true })
  return () => {
    rmSync(directory, { recursive: true })
    cpSync(`${directory}.image`, directory, { recursive: true })
  }
}

export const urls = (said: string) => said.match(/http:\/\/[^,\s]+/g) ?? []

/** What `group show` says about the group itself. A replica's health follows a change only at its node's next poll. */
export const withoutHealth = (shown: string) => shown.replaceAll(/\nn\d+\.\w+ is .*/g, "")
