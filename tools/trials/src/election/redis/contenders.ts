/** Starts and steers the processes that contend. */
import { join } from "node:path"

import type { WanNode } from "@coterie/tools-wan"
import { Effect } from "effect"

import { node, scopedChild } from "../../harness/children.ts"
import { waitFor } from "../../harness/waiting.ts"
import { type Reign, systems } from "./core/judge.ts"

/** The lease of all systems. */
export const leaseMillis = 3000

/** Starts a process on a machine. It adds its reigns to `reigns`, which has one list for each system. */
export const startContender = Effect.fnUntraced(function* (
  { execPrefix, index }: WanNode,
  url: string,
  reigns: ReadonlyArray<Array<Reign>>
) {
  const command = [...execPrefix, ...node, join(import.meta.dirname, "contender.ts"), url, `${leaseMillis}`]
  const child = yield* scopedChild(command, { stdio: ["ignore", "ignore", "inherit", "ipc"] })
  let current: ReadonlyArray<Reign | undefined> | undefined
  child.on("message", ({ atMillis, tokens }: { atMillis: number; tokens: ReadonlyArray<number> }) => {
    current = tokens.map((token, system) => {
      if (token === 0) return undefined
      const known = current?.[system]
      const reign = known?.token === token ? known : { token, fromMillis: atMillis, untilMillis: atMillis }
      if (reign !== known) reigns[system]?.push(reign)
      reign.untilMillis = atMillis
      return reign
    })
  })
  yield* waitFor(() => (current === undefined ? "a contender has not started" : undefined))
  return {
    machine: index,
    tell: (order: "join" | "leave") => Effect.sync(() => child.send(order)),
    leads: (system: number) => current?.[system] !== undefined
  }
})

/** A running process. */
export type Contender = Effect.Success<ReturnType<typeof startContender>>

/** Waits until each system has exactly one leader, and it is one of these. */
export const untilLed = (all: ReadonlyArray<Contender>, wanted = all) =>
  waitFor(() => {
    const unled = systems.filter((_, system) => {
      const [leader, second] = all.filter(({ leads }) => leads(system))
      return leader === undefined || second !== undefined || !wanted.includes(leader)
    })
    return unled.length === 0 ? undefined : `no single leader in ${unled.join(", ")}`
  })

/**
 * Makes one process the leader in all systems, and returns it. The others join again as new processes, which have seen
 * only this leader.
 */
export const moveLeaders = Effect.fnUntraced(function* (all: ReadonlyArray<Contender>, to: number) {
  const leader = all[to % all.length] ?? (yield* Effect.die("no contenders"))
  const others = all.filter((one) => one !== leader)
  yield* Effect.forEach(others, ({ tell }) => tell("leave"))
  yield* untilLed(all, [leader])
  yield* Effect.forEach(others, ({ tell }) => tell("join"))
  yield* Effect.sleep(1000 + (Math.random() * leaseMillis) / 3)
  return leader
})
