/** What happens to the far node. Each fault ends with the node back in the cluster. */
import { execFileSync } from "node:child_process"

import type { EngineNode } from "@coterie/tools-engines"
import type { Wan } from "@coterie/tools-wan"
import { Effect, Fiber } from "effect"

/** The far node's index; the other two are near each other. */
export const far = 2

/** What a fault can do. */
export interface Stage {
  readonly wan: Wan
  readonly farNode: EngineNode
  /** Returns once this node leads. */
  readonly lead: (node: number) => Effect.Effect<void>
  readonly writeLarge: Effect.Effect<unknown>
  readonly writeLong: Effect.Effect<unknown> | undefined
  /** Runs the effect while the writer rests. */
  readonly withoutWrites: (effect: Effect.Effect<unknown>) => Effect.Effect<unknown>
}

/**
 * Has the nodes' TCP slow down under loss, whatever the machine's default is; BBR would not. Call it before they
 * connect.
 */
export const useReno = ({ nodes }: Wan): void => {
  for (const {
    execPrefix: [command, ...words]
  } of nodes)
    execFileSync(command, [...words, "sh", "-c", "echo reno > /proc/sys/net/ipv4/tcp_congestion_control"])
}

/** The faults during which a bounded read must stay available. */
export const stopped = "stopped"
export const busy = "busy with a long write"

const seconds = (count: number) => Effect.sleep(count * 1000)

/** The faults by name, in the order in which they happen. */
export const faultsOn = ({ farNode, lead, wan, withoutWrites, writeLarge, writeLong }: Stage) => {
  const cut = (partitioned: boolean) => Effect.orDie(wan.setNode(far, { partitioned }))
  const lose = (loss: number) => Effect.orDie(wan.setNode(far, { loss }))
  const restart = Effect.andThen(farNode.kill, Effect.orDie(farNode.restart))
  return Object.entries<Effect.Effect<unknown>>({
    // The rest lets the cache renew its entry, which the cut must then end.
    "cut off": Effect.all([withoutWrites(Effect.andThen(seconds(4), cut(true))), seconds(6), cut(false)]),
    // At this distance and loss, TCP carries about 30 kB/s. Heartbeats still pass, on a connection of their own.
    slowed: Effect.all([lose(0.05), seconds(2), writeLarge, seconds(8), lose(0)]),
    [stopped]: Effect.all([farNode.pause, seconds(5), farNode.resume]),
    // It wakes behind the cut and still believes that it leads.
    "deposed as leader": Effect.all([
      lead(far),
      seconds(3),
      farNode.pause,
      cut(true),
      seconds(8),
      farNode.resume,
      seconds(3),
      cut(false)
    ]),
    "killed and restarted": Effect.all([restart, seconds(2), restart, seconds(2), restart]),
    "restarted behind a cut": Effect.gen(function* () {
      yield* cut(true)
      const restarting = yield* Effect.forkChild(restart)
      yield* Effect.all([seconds(5), cut(false), Fiber.join(restarting)])
    }),
    // These come last, because each restart applies a long write again.
    ...(writeLong && {
      [busy]: Effect.all([writeLong, seconds(5)]),
      "restarted during a long write": Effect.all([writeLong, restart])
    })
  })
}
