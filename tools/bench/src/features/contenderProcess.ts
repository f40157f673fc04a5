/** Contends for one piece of work in PostgreSQL when it is asked to, and replies once it has the work. */
import { Effect, Layer, Logger, Redacted } from "effect"

export interface Contender {
  readonly through: keyof typeof contenders
  readonly store: string
  readonly name: string
  readonly self: string
}

type Place = Omit<Contender, "through">

const work = (): Promise<never> => new Promise(() => process.send?.("working"))

const launch = (effect: Effect.Effect<unknown, unknown>) => Effect.runPromise(Effect.provide(effect, Logger.layer([])))

/** Each process loads only its own interface. */
const contenders = {
  "async: `lead`": async (place: Place) => (await import("@coterie/election/lead")).lead(place, work),
  "Effect: `LeaseElection`": async ({ store, ...place }: Place) => {
    const { Election, LeaseElection } = await import("@coterie/election")
    const { layerPostgres } = await import("@coterie/election/store/postgres")
    const layer = Layer.provide(LeaseElection.layer(place), layerPostgres({ url: Redacted.make(store) }))
    return launch(
      Effect.provide(
        Election.use((election) => election.whileLeader(Effect.promise(work))),
        layer
      )
    )
  },
  "async: `runShards`": async (place: Place) => {
    const { runShards } = await import("@coterie/rebalancer/runShards")
    return runShards({ ...place, host: "127.0.0.1", shards: 1, run: work })
  },
  "Effect: `ShardKind`": async (place: Place) => {
    const { ShardKind } = await import("@coterie/rebalancer")
    const { ShardCluster } = await import("@coterie/rebalancer/ShardCluster")
    const layer = ShardKind.make({ name: "work", shards: 1 }).layer({ run: () => Effect.promise(work) })
    return launch(Layer.launch(Layer.provide(layer, ShardCluster.layer({ ...place, host: "127.0.0.1" }))))
  },
  "PostgreSQL's advisory lock": async ({ name, store }: Place) => {
    const client = new (await import("pg")).Client(store)
    await client.connect()
    await client.query("SELECT pg_advisory_lock(hashtext($1))", [name])
    return work()
  }
}

const { through, ...place } = JSON.parse(process.argv[2] ?? "{}") as Contender
process.once("message", () => void contenders[through](place))
process.send?.("ready")
