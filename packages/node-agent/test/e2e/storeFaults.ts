/**
 * What befalls a store and its agents, each with what every living agent says then; one started cluster of an engine
 * serves all cases. `watchAtRest.long.test.ts` shows on virtual time how soon they say it.
 */
import {
  type EngineName,
  type EngineNode,
  requireEngine,
  startEtcdCluster,
  startNatsCluster,
  startRqliteCluster
} from "@coterie/tools-engines"
import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"

import { StoreReport } from "../../src/features/groups/responses.ts"
import { EventsReport } from "../builtIn.ts"
import { eventually, freePorts, run, type RunningAgent } from "./AgentProcess.ts"
import { createStream } from "./createStream.ts"
import { startStoreFleet, type StoreFleet } from "./StoreFleet.ts"

/** How each engine is started with a group of three replicas, and what the group is called. */
const engines = {
  rqlite: {
    group: "default",
    start: Effect.map(
      startRqliteCluster({ placements: ["n1", "n2", "n3"].map((id) => ({ id, host: "127.0.0.1" })) }),
      ({ nodes }) => nodes
    )
  },
  etcd: { group: "default", start: Effect.map(startEtcdCluster(), ({ nodes }) => nodes) },
  nats: {
    group: "stream/ORDERS",
    start: Effect.gen(function* () {
      const { nodes } = yield* startNatsCluster()
      yield* Effect.promise(() => createStream(nodes[0]?.url ?? "", "ORDERS"))
      return nodes
    })
  }
} as const satisfies Partial<Record<EngineName, unknown>>

/** A store with its agents. */
interface Store {
  readonly fleet: StoreFleet
  readonly group: string
  readonly nodes: readonly [EngineNode, EngineNode, EngineNode]
  /** The section `backend` for an engine node at this URL. */
  readonly backend: (url: string) => string
}

/** One case: how it comes about, what the agents say then, and how it ends. */
interface Fault {
  /** Also part of the usual tests. */
  readonly isQuick?: true
  /** No driver takes part in what the agents say, so one engine is enough. */
  readonly isOfAgents?: true
  readonly begin: (store: Store) => Promise<unknown>
  /** The first trouble that each agent names; one that is not let in sees another side of it. */
  readonly says: (store: Store) => string | RegExp
  /** Each further trouble that it may name. */
  readonly alsoSays?: RegExp
  readonly strangerSays?: RegExp
  readonly end: (store: Store) => Promise<unknown>
}

const does = (effect: Effect.Effect<unknown, unknown>) => Effect.runPromise(effect)
const startAgain = ({ fleet, nodes: [, , third] }: Store) => fleet.start(third.id)

/** Only a node that refuses connections is to be started. */
const thirdIsSilent =
  (remedy: (id: string) => string) =>
  ({ nodes: [, , { id }] }: Store): RegExp =>
    new RegExp(`^${id} does not answer.*; if another member fails, .+ will stop; ${remedy(id)}`)

const faults: Readonly<Record<string, Fault>> = {
  "an engine node is killed": {
    isQuick: true,
    begin: ({ nodes }) => does(nodes[2].kill),
    says: thirdIsSilent(
      (id) =>
        `start ${id} \\(if it exits, read its log\\), or if it is gone for good: coterie replace ${id} --with NEW --host HOST --dead`
    ),
    end: ({ nodes }) => does(nodes[2].restart)
  },
  "an engine node hangs": {
    begin: ({ nodes }) => does(nodes[2].pause),
    says: thirdIsSilent(() => "check its host"),
    end: ({ nodes }) => does(nodes[2].resume)
  },
  "two of three engine nodes are gone": {
    isQuick: true,
    begin: ({ nodes }) => does(Effect.all([nodes[1].kill, nodes[2].kill])),
    says: ({ nodes }) => new RegExp(` no quorum: ${nodes[1].id} and ${nodes[2].id} are (down|unreachable)(;|$)`),
    alsoSays: / does not answer.*; start |^JetStream |^there is no meta leader /,
    end: ({ nodes }) => does(Effect.all([nodes[1].restart, nodes[2].restart], { concurrency: 2 }))
  },
  "an agent is gone": {
    isOfAgents: true,
    isQuick: true,
    begin: ({ fleet, nodes }) => fleet.kill(nodes[2].id),
    says: ({ nodes: [, , { id }] }) => `${id} has no live agent, so its leaders are not moved; start agent ${id}`,
    end: startAgain
  },
  "an agent has a wrong url": {
    isQuick: true,
    begin: async ({ backend, fleet, nodes }) => {
      const [port] = await freePorts(1)
      await fleet.start(nodes[2].id, { backend: backend(nodes[2].url.replace(/\d+$/, String(port))) })
    },
    says: ({ nodes: [, , { id }] }) =>
      new RegExp(`^agent ${id} cannot read its engine \\(.+\\); start it, or correct backend.url there$`),
    end: startAgain
  },
  "two agents have the same url": {
    isOfAgents: true,
    begin: ({ backend, fleet, nodes }) => fleet.start(nodes[2].id, { backend: backend(nodes[0].url) }),
    says: ({ nodes: [{ id: first }, , { id }] }) =>
      `${first} and ${id} both watch ${first}, and only ${first} decides; set backend.url of ${id} to the engine node beside it`,
    end: startAgain
  },
  "an agent has a wrong key": {
    isOfAgents: true,
    isQuick: true,
    begin: ({ fleet, nodes }) => fleet.start(nodes[2].id, { isStranger: true }),
    says: ({ nodes: [, , { id }] }) =>
      new RegExp(
        `^${id} at .+ was refused \\(unknown_key\\): .+; both nodes need a common key; see coterie keyring list$`
      ),
    strangerSays: /^this node cannot join: .+ refused: unknown_key; both nodes need a common key/,
    end: startAgain
  },
  "an agent has its name in another case": {
    isOfAgents: true,
    begin: ({ fleet, nodes: [, , { id }] }) => fleet.start(id, { id: id.toUpperCase() }),
    says: ({ nodes: [, , { id }] }) =>
      `agent ${id.toUpperCase()} is running at the address of ${id}: correct node.id there, or membership.peers everywhere`,
    end: startAgain
  }
}

const selections = {
  quick: ({ isQuick }: Fault) => isQuick === true,
  others: ({ isQuick }: Fault) => isQuick !== true,
  ofEngine: ({ isOfAgents }: Fault) => isOfAgents !== true
}

/** Declares some of the cases for an engine. */
export const describeStoreFaults = (engine: keyof typeof engines, which: keyof typeof selections): void =>
  describe.skipIf(!requireEngine(engine, "faults of a store").available)(`beside ${engine}, every agent says`, () => {
    let store: Store
    const scope = Scope.makeUnsafe()
    beforeAll(async () => {
      const { group, start } = engines[engine]
      const [first, second, third] = await Effect.runPromise(Effect.provideService(start, Scope.Scope, scope))
      if (first === undefined || second === undefined || third === undefined) return assert.fail("no cluster")
      const nodes = [first, second, third] as const
      const backend = (url: string) => `{ kind: ${engine}, url: "${url}" }`
      store = { fleet: await startStoreFleet(nodes, ({ url }) => backend(url)), group, nodes, backend }
      // An agent whose engine node dies before it was first read knows less about that node.
      for (const agent of store.fleet.agents.values())
        await eventually(
          () => agent.read(StoreReport, "/v1/store"),
          ({ members }) => members?.filter(({ silence }) => silence === undefined).length === nodes.length
        )
      await allSay(store)
    })
    afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

    for (const [name, fault] of Object.entries(faults).filter(([, one]) => selections[which](one)))
      it(`when ${name}`, { timeout: 240_000 }, async () => {
        try {
          await fault.begin(store)
          assert.isNotEmpty(await allSay(store, fault), "no agent is left to say it")
          await allAgree(store, fault)
        } finally {
          await fault.end(store)
          await allSay(store)
        }
      })

    if (which !== "quick") return
    it("nothing after all agents were stopped at once, each in an orderly way, and started again", async () => {
      const { fleet, nodes } = store
      const stopped = [...fleet.agents.values()]
      for (const { child } of stopped) child.kill("SIGTERM")
      for (const { ended } of stopped) assert.strictEqual((await ended).code, 0)
      const { code, stderr } = await run(["status", "--endpoint", stopped[0]?.url ?? ""])
      assert.deepStrictEqual([code, /no agent answers at .+; is it running\?/.test(stderr)], [3, true], stderr)
      await Promise.all(nodes.map(({ id }) => fleet.start(id)))
      await allSay(store)
    })
  })

/** Whether this is what the agent beside a node should say of a fault. */
const isSaid = (store: Store, fault: Fault, [node, trouble]: readonly [string, string]): boolean => {
  const expected = (node === store.nodes[2].id ? fault.strangerSays : undefined) ?? fault.says(store)
  return typeof expected === "string" ? trouble === expected : expected.test(trouble)
}

/** Waits until every living agent names the fault and nothing else; without one, until none names any. */
const allSay = (store: Store, fault?: Fault) =>
  eventually(
    () =>
      Promise.all(
        [...store.fleet.agents.keys()].map(async (node) => {
          const { problems } = await store.fleet.statusOf(node)
          const isRight =
            fault === undefined
              ? problems.length === 0
              : problems.slice(1).every((problem) => fault.alsoSays?.test(problem) === true) &&
                isSaid(store, fault, [node, problems[0] ?? ""])
          return { node, isRight, problems }
        })
      ),
    (all) => all.every(({ isRight }) => isRight)
  )

/** That events, metrics, exit codes and the view of the store say the same. */
const allAgree = async (store: Store, fault: Fault) => {
  const agents = [...store.fleet.agents]
  const [first] = agents
  if (first === undefined) return assert.fail("no agent")
  await eventually(
    () => run(["status", "--fail-on", "degraded", "--endpoint", first[1].url]),
    ({ code, stdout }) => code === 4 && /^! /m.test(stdout)
  )
  for (const [node, agent] of agents) {
    await eventually(
      () => agent.read(EventsReport, "/v1/events/recent"),
      ({ events }) =>
        events.some(
          (event) =>
            event._tag === "notice" && event.notice === "TroubleBegan" && isSaid(store, fault, [node, event.reason])
        )
    )
    await eventually(
      () => agent.text("/metrics"),
      (text) => (fault.alsoSays === undefined ? /^coterie_troubles 1$/m : /^coterie_troubles [34]$/m).test(text)
    )
    await seesStore(store, agent)
  }
}

/** The metrics and the view of the store count the same voters. */
const seesStore = (store: Store, agent: RunningAgent) =>
  eventually(
    async () => ({
      metrics: await agent.text("/metrics"),
      view: await agent.read(StoreReport, "/v1/store")
    }),
    ({ metrics, view: { groups } }) => {
      const seen = groups.find(({ group }) => group === store.group)
      // An agent whose engine never answered knows no group.
      return seen === undefined || metrics.includes(`\ncoterie_store_voters_alive ${seen.alive}\n`)
    }
  )
