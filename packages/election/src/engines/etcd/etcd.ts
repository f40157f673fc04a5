/**
 * `ConsensusGroups` over etcd, version 3.4 or newer, one group to a cluster, through the JSON gateway of the members,
 * or gRPC where that cannot be used. A replica's id is its member's name, or the member's hexadecimal id while it has
 * no name of its own; a transfer takes that id for any member.
 *
 * Asks for status, the list of members, metrics, the version, a token and a transfer; `confirmed`, `readable` and
 * `inspect` also count the key `coterie/reads`, and `inspect` may ask for a hash of the keys. A transfer needs a user
 * with the role `root` from 3.4.42, 3.5.28 and 3.6.0 on; before that, etcd lets anybody transfer leadership, even with
 * authentication on.
 */
import { checkOptions } from "@coterie/membership/internal/options"
import { Cache, Effect, Layer } from "effect"

import { ConsensusGroups } from "../../ConsensusGroups.ts"
import { checkHooks, type EngineHooks, makeEngineHttp } from "../EngineHttp.ts"
import { during } from "../transferLeadership.ts"
import { withCheckedOptions } from "../withCheckedOptions.ts"
import { clientUrls, find, makeDriver, probeMember, reachability } from "./driver.ts"
import { EtcdOptions } from "./EtcdOptions.ts"
import { makeInspect } from "./inspect.ts"
import { makePositions } from "./positions.ts"
import { makeRttRows } from "./rttRows.ts"
import { transfer } from "./transfer.ts"
import { withGrpc } from "./withGrpc.ts"

export { type EngineHooks } from "../EngineHttp.ts"
export { etcdDiagnosis } from "./diagnosis.ts"
export { explainWaitingEtcd } from "./explainWaiting.ts"
export { EtcdOptions } from "./EtcdOptions.ts"

/** Provides `ConsensusGroups` for etcd. An invalid option is a defect (`OptionInvalid`). */
export const layerEtcd = (
  options: (typeof EtcdOptions)["~type.make.in"],
  hooks: EngineHooks = {}
): Layer.Layer<ConsensusGroups> =>
  Layer.effect(
    ConsensusGroups,
    checkHooks("engine/etcd", hooks).pipe(
      Effect.andThen(checkOptions("engine/etcd", EtcdOptions, options)),
      Effect.flatMap((checked) => makeGroups(checked, hooks)),
      Effect.map(withCheckedOptions)
    )
  )

const makeGroups = Effect.fnUntraced(function* (options: EtcdOptions, hooks: EngineHooks) {
  const { responseBytesMax } = options
  const http = withGrpc(yield* makeEngineHttp({ ...hooks, engine: "etcd", responseBytesMax }))
  const driver = yield* makeDriver(options, http, hooks)
  const rttRows = makeRttRows(driver, http)
  const { confirmed, readable } = yield* makePositions(options, hooks)
  return ConsensusGroups.of({
    engine: "etcd",
    capabilities: { targeted: true, waits: true, ownRtt: "matrix", term: true },
    list: Effect.sync(() => [...driver.clusters().keys()]),
    status: Effect.fn("etcd.status")((group: string) =>
      Cache.refresh(driver.readings, group).pipe(
        Effect.map(({ status }) => status),
        during("status", group)
      )
    ),
    reachability: Effect.fn("etcd.reachability")((group: string) =>
      find(driver.clusters, group).pipe(Effect.flatMap(reachability), during("reachability", group))
    ),
    probe: Effect.fn("etcd.probe")((group: string, replica: string) =>
      probeMember(driver, group, replica).pipe(during("probe", group))
    ),
    rttRows: Effect.fn("etcd.rttRows")((group: string) => rttRows(group).pipe(during("rttRows", group))),
    clientUrls: (group) => find(driver.clusters, group).pipe(Effect.flatMap(clientUrls), during("reachability", group)),
    inspect: yield* makeInspect(options, hooks),
    confirmed: (group) => confirmed(group).pipe(during("confirmed", group)),
    readable: (group) => readable(group).pipe(during("readable", group)),
    transferLeadership: Effect.fn("etcd.transferLeadership")(
      (group: string, target: string, settings?: { readonly term?: number | undefined }) =>
        transfer(driver, group, { target, term: settings?.term }).pipe(during("transfer", group))
    )
  })
})
