/** The drivers of etcd. */
import { ConsensusGroups } from "@coterie/election"
import { explainWaitingEtcd, layerEtcd } from "@coterie/election/engine/etcd"
import { Context, type Duration, Effect, Layer } from "effect"

import { onlyGroup } from "../../core/groupPhrase.ts"
import type { OpenOptions } from "../EngineKind.ts"
import type { EngineSession } from "../EngineSession.ts"
import { groupedOptions } from "../groupedOptions.ts"
import type { EtcdConfig } from "./config.ts"

export { etcdDiagnosis as diagnosis } from "@coterie/election/engine/etcd"

/**
 * Opens the driver of its groups. A single poll cannot wait for etcd's next round trips, so it takes all since etcd's
 * start.
 */
export const open = Effect.fnUntraced(function* (
  engine: EtcdConfig,
  key: string,
  { localGroups, lookTimeout }: OpenOptions
) {
  const options = { ...(yield* groupedOptions(engine, key)), ...(lookTimeout && { rttSinceStart: true }) }
  return {
    groups: Context.get(yield* Layer.build(layerEtcd(options, { localGroups })), ConsensusGroups)
  } satisfies EngineSession
})

/** With `--listen-client-http-urls`, etcd speaks only gRPC at its client port. */
export const answersOverGrpc = (engine: EtcdConfig, timeout: Duration.Duration): Effect.Effect<boolean> =>
  open(engine, "backend", {}).pipe(
    Effect.flatMap(({ groups }) => Effect.timeout(groups.status(onlyGroup), timeout)),
    Effect.match({ onSuccess: () => true, onFailure: ({ message }) => message.includes("etcdserver:") }),
    Effect.scoped
  )

/** Why a member that has just started answers no client. */
export const explainSilence = (engine: EtcdConfig, timeout: Duration.Duration): Effect.Effect<string | undefined> =>
  groupedOptions(engine, "backend").pipe(
    Effect.flatMap(({ tls }) => explainWaitingEtcd({ url: engine.url ?? "", tls }, timeout)),
    Effect.orElseSucceed(() => undefined)
  )

/** The driver that changes its members. */
export const members = Effect.fnUntraced(function* (
  engine: EtcdConfig,
  key: string,
  { localGroups }: OpenOptions = {}
) {
  const { layerEtcdMembers } = yield* Effect.promise(() => import("@coterie/election/members/etcd"))
  return layerEtcdMembers(yield* groupedOptions(engine, key), { localGroups })
})
