/** Three voters of the embedded group over a network in memory, which can be hung, killed and brought back. */
import { ConsensusGroups, PromiseStore } from "@coterie/election"
import { GroupsWorld } from "@coterie/election/testing"
import { HeartbeatMembership } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert } from "@effect/vitest"
import { Context, Duration, Effect, Exit, Layer, Scope } from "effect"

import { EmbeddedGroup } from "../../src/dev/EmbeddedGroup.ts"
import { embeddedGroupName, layerEmbeddedConsensusGroups } from "../../src/dev/node/embeddedConsensusGroups.ts"

const voters = ["a", "b", "c"] as const

const addressOf = (id: string): string => `http://${id}.memory`

/** Changes every link from and to a replica. */
const onLinks = (id: string, change: (from: string, to: string) => Effect.Effect<unknown>) =>
  Effect.forEach(
    voters.flatMap((other) => [[id, other] as const, [other, id] as const]),
    ([from, to]) => change(addressOf(from), addressOf(to)),
    { discard: true }
  )

/** The world, and its groups by replica. */
export class EmbeddedWorld extends Context.Service<
  EmbeddedWorld,
  { readonly group: (replica: string) => EmbeddedGroup["Service"]; readonly world: GroupsWorld["Service"] }
>()("@coterie/node-agent/test/dev/EmbeddedWorld") {
  static readonly layer = Layer.effect(
    EmbeddedWorld,
    Effect.gen(function* () {
      const network = yield* makeMemoryNetwork
      const scope = yield* Scope.Scope
      const running = new Map<
        string,
        {
          readonly scope: Scope.Closeable
          readonly context: Context.Context<ConsensusGroups | EmbeddedGroup>
        }
      >()
      /** Outlive the voters, as files do. */
      const promises = new Map<string, Context.Context<PromiseStore>>()
      for (const id of voters) promises.set(id, yield* Layer.build(Layer.fresh(PromiseStore.layerMemory)))

      const run = Effect.fnUntraced(function* (id: string) {
        const own = yield* Scope.fork(scope)
        const options = { lease: Duration.millis(500), answerTimeout: Duration.millis(300) }
        const context = yield* layerEmbeddedConsensusGroups(addressOf).pipe(
          Layer.provideMerge(EmbeddedGroup.layer(options)),
          Layer.provide(Layer.succeedContext(promises.get(id) ?? assert.fail(`no promise of ${id}`))),
          Layer.provide(
            HeartbeatMembership.layer({
              cluster: "test",
              self: id,
              advertise: addressOf(id),
              peers: voters.map((peer) => ({ id: peer, address: addressOf(peer) })),
              interval: Duration.millis(100),
              deadAfter: Duration.millis(400)
            })
          ),
          Layer.provide(network.layer(addressOf(id))),
          Layer.buildWithScope(own)
        )
        running.set(id, { scope: own, context })
      })
      const contextOf = (id: string) => {
        const node = running.get(id)
        if (node === undefined) throw new Error(`${id} does not run`)
        return node.context
      }

      const kill = Effect.fnUntraced(function* (id: string) {
        const node = running.get(id)
        running.delete(id)
        if (node !== undefined) yield* Scope.close(node.scope, Exit.void)
      })

      yield* Effect.forEach(voters, run, { discard: true })
      const world = GroupsWorld.of({
        group: embeddedGroupName,
        voters,
        nonVoter: undefined,
        at: (id) => Context.get(contextOf(id), ConsensusGroups),
        hang: (id) => onLinks(id, (from, to) => network.cut(from, to)),
        kill,
        revive: (id) => (running.has(id) ? onLinks(id, (from, to) => network.heal(from, to)) : Effect.orDie(run(id)))
      })
      return { group: (id) => Context.get(contextOf(id), EmbeddedGroup), world }
    })
  )
}
