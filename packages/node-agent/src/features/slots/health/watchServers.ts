/** Publishes which server this agent belongs to, and queries all servers on demand. */
import type { Membership } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import {
  ClusterUnreachable,
  ValkeyCluster,
  ValkeyServers,
  type ValkeyShard
} from "@coterie/rebalancer/engine/valkey"
import { Context, Duration, Effect, Schedule, type Scope } from "effect"

import { serverLabel } from "../../../runtime/cluster/core/labels.ts"
import { setLabel } from "../../../runtime/cluster/memberLabels.ts"
import type { Answer, Answers } from "../core/clusterTable.ts"
import { type Client, clientFor } from "../core/serverCommands.ts"
import { serversIn } from "../core/topology.ts"

/** The shards, and what each server said about itself. */
export interface Survey {
  readonly shards: ReadonlyArray<ValkeyShard>
  readonly answers: Answers
}

/** What the servers say about themselves. */
export interface ServerWatch {
  /** At most 1 s old, plus the time that it took. */
  readonly survey: Effect.Effect<Survey, ClusterUnreachable>
  /** At most 10 s old: every agent watches in the background, and a survey asks every server. */
  readonly recentSurvey: Effect.Effect<Survey, ClusterUnreachable>
  /** What to do when a survey fails. */
  readonly remedy: string
  /** The command-line client that fits the servers. */
  readonly client: Effect.Effect<Client>
}

/** A survey has two steps, and `coterie status` must answer in time while a server is frozen. */
const stepTimeout = Duration.seconds(3)

/** A server that was reset or replaced has a new node id. */
const identifyInterval = Duration.seconds(2)

/** Runs until the scope closes. The first of `nodes` is the address of `backend.url`. */
export const watchServers = Effect.fnUntraced(function* (
  engine: Context.Context<ValkeyCluster | ValkeyServers>,
  { membership }: { readonly membership: Membership["Service"] },
  { nodes: [address = ""], tls }: { readonly nodes: ReadonlyArray<string>; readonly tls?: unknown }
): Effect.fn.Return<ServerWatch, never, Scope.Scope> {
  const servers = Context.get(engine, ValkeyServers)
  yield* setLabel(membership, serverLabel, address.slice(0, 256))
  yield* Effect.flatMap(servers.firstId, (id) => setLabel(membership, serverLabel, id)).pipe(
    // A server that is down keeps its id.
    Effect.ignore,
    Effect.repeat(Schedule.spaced(identifyInterval)),
    Effect.forkScoped
  )
  const { forget, get: recentSurvey } = yield* makeSteadyCache(
    takeSurvey(Context.get(engine, ValkeyCluster), servers),
    "10 seconds"
  )
  const { get: survey } = yield* makeSteadyCache(Effect.andThen(forget, recentSurvey), "1 second")
  let client: Client | undefined
  const findClient = Effect.match(recentSurvey, {
    onFailure: () => clientFor(undefined),
    onSuccess: ({ answers }) =>
      (client = clientFor([...answers.values()].find(({ info }) => info !== undefined)?.info?.version))
  })
  return {
    survey,
    recentSurvey,
    remedy: `start the server, or correct backend.url and its login${tls === undefined ? "" : "; with TLS, run coterie reload if backend.tls was renewed"}`,
    client: Effect.suspend(() => (client === undefined ? findClient : Effect.succeed(client)))
  }
})

const takeSurvey = Effect.fnUntraced(function* (
  cluster: ValkeyCluster["Service"],
  servers: ValkeyServers["Service"]
) {
  const detail = `no answer within ${Duration.format(stepTimeout)}`
  const shards = yield* Effect.timeoutOrElse(cluster.shards, {
    duration: stepTimeout,
    orElse: () => Effect.fail(new ClusterUnreachable({ detail }))
  })
  return yield* askServers(shards, servers, stepTimeout)
})

/** Asks each server of the shards about itself, and waits at most `timeout`. */
export const askServers = Effect.fnUntraced(function* (
  shards: ReadonlyArray<ValkeyShard>,
  servers: ValkeyServers["Service"],
  timeout: Duration.Duration
) {
  const detail = `no answer within ${Duration.format(timeout)}`
  const answers = yield* Effect.forEach(
    serversIn(shards),
    ({ server }) =>
      servers.info(server.address).pipe(
        Effect.timeoutOrElse({
          duration: timeout,
          orElse: () => Effect.fail({ isRefusal: false, detail })
        }),
        Effect.match({
          onSuccess: (info) => [server.id, { info }] as const,
          onFailure: (failure) => [server.id, { failure }] as const
        })
      ),
    { concurrency: "unbounded" }
  )
  const byId = new Map<string, Answer>(answers)
  if ([...byId.values()].some(({ failure }) => failure?.isRefusal === false))
    yield* addKnownIds(servers, shards, byId)
  return { shards, answers: byId } satisfies Survey
})

/** Only a server that lists a dead one can be told to forget it. */
const addKnownIds = (
  servers: ValkeyServers["Service"],
  shards: ReadonlyArray<ValkeyShard>,
  answers: Map<string, Answer>
) =>
  Effect.forEach(
    serversIn(shards).filter(({ server }) => answers.get(server.id)?.info !== undefined),
    ({ server: { address, id } }) =>
      (servers.knownIds?.(address) ?? Effect.succeed([])).pipe(
        Effect.map((knownIds) => answers.set(id, { ...answers.get(id), knownIds })),
        Effect.timeout("500 millis"),
        Effect.ignore
      ),
    { concurrency: "unbounded", discard: true }
  )
