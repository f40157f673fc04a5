/** Healthy clusters for `coterie check`, each with the nearest command of the engine's own tool. */
import {
  locate,
  locateCommand,
  locateCompanion,
  natsRequest,
  startEtcdCluster,
  startNatsCluster,
  startRqliteCluster,
  startValkeyCluster
} from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"

/** A running cluster. */
export interface Subject {
  readonly title: string
  readonly url: string
  /** The engine's own tool. Its `path` is undefined if it is not installed. */
  readonly tool: {
    readonly title: string
    readonly path: string | undefined
    readonly words: ReadonlyArray<string>
  }
}

/** `size` replaces the number of streams or servers of a large cluster. */
type Scenario = (size: number | undefined) => Effect.Effect<Subject, unknown, Scope.Scope>

const firstUrl = (nodes: ReadonlyArray<{ readonly url: string }>): string => nodes[0]?.url ?? ""

const etcd = Effect.map(startEtcdCluster(), ({ nodes }): Subject => {
  const url = firstUrl(nodes)
  const words = ["--endpoints", url, "endpoint", "status", "--cluster"]
  return { title: "etcd", url, tool: { title: "etcdctl endpoint status", path: locate("etcdctl"), words } }
})

const rqlite = Effect.map(startRqliteCluster(), ({ nodes }): Subject => {
  const url = firstUrl(nodes)
  const words = ["--fail", `${url}/nodes`]
  return { title: "rqlite", url, tool: { title: "curl /nodes", path: locateCommand("curl"), words } }
})

const nats = Effect.fnUntraced(function* (streams: number): Effect.fn.Return<Subject, unknown, Scope.Scope> {
  const url = firstUrl((yield* startNatsCluster()).nodes)
  const create = (name: string) =>
    Effect.tryPromise(() =>
      natsRequest(url, `$JS.API.STREAM.CREATE.${name}`, {
        body: { name, num_replicas: 3, storage: "memory" },
        timeoutMillis: 10_000
      })
    ).pipe(Effect.retry({ times: 5 }))
  const names = Array.from({ length: streams }, (_, index) => `s${index}`)
  yield* Effect.forEach(names, create, { concurrency: 16 })
  const tool = {
    title: "nats stream report",
    path: locateCommand("nats"),
    words: ["-s", url, "stream", "report"]
  }
  return { title: `NATS, ${streams} streams`, url, tool }
})

const valkey = Effect.fnUntraced(function* (servers: number): Effect.fn.Return<Subject, unknown, Scope.Scope> {
  const { primaries } = yield* startValkeyCluster({
    primaries: Math.ceil(servers / 2),
    replicasPerPrimary: 1,
    nodeTimeout: "15 seconds",
    startTimeoutMillis: 180_000
  })
  const url = firstUrl(primaries)
  const words = ["--cluster", "check", new URL(url).host]
  const tool = { title: "valkey-cli --cluster check", path: locateCompanion("valkey", "valkey-cli"), words }
  return { title: `Valkey, ${2 * primaries.length} servers`, url, tool }
})

/** The scenarios by name. */
export const scenarios: Readonly<Record<string, Scenario>> = {
  etcd: () => etcd,
  rqlite: () => rqlite,
  nats: () => nats(3),
  valkey: () => valkey(6),
  "many-streams": (size = 2000) => nats(size),
  "many-servers": (size = 60) => valkey(size)
}
