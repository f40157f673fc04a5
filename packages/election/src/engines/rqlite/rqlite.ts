/**
 * `ConsensusGroups` over rqlite, version 8.41 or newer, one Raft group to a local node.
 *
 * Asks `GET /status`, `/nodes`, `/readyz`, two routes under `/debug`, and `POST /leader`. Users need the permissions
 * `status`, `ready`, `leader-ops`. Only `confirmed` sends a query, `SELECT 1`, and needs the permission `query`.
 */
import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, Layer } from "effect"

import { ConsensusGroups } from "../../ConsensusGroups.ts"
import { checkHooks, type EngineHooks } from "../EngineHttp.ts"
import { during } from "../transferLeadership.ts"
import { withCheckedOptions } from "../withCheckedOptions.ts"
import { timesNodes } from "./core/rqliteAnswers.ts"
import { clientUrls, makeDriver, probeReplica, readNodes, readStatus, rttRows } from "./driver.ts"
import { makeGroupDirectory } from "./groupDirectory.ts"
import { makeInspect } from "./inspect.ts"
import { makePositions } from "./positions.ts"
import { makeRqliteClient } from "./RqliteClient.ts"
import { RqliteOptions } from "./RqliteOptions.ts"
import { transfer } from "./transfer.ts"

export { type EngineHooks } from "../EngineHttp.ts"
export { rqliteDiagnosis } from "./diagnosis.ts"
export { RqliteOptions } from "./RqliteOptions.ts"

/** Provides `ConsensusGroups` for rqlite. An invalid option is a defect (`OptionInvalid`). */
export const layerRqlite = (
  options: (typeof RqliteOptions)["~type.make.in"],
  hooks: EngineHooks = {}
): Layer.Layer<ConsensusGroups> =>
  Layer.effect(
    ConsensusGroups,
    checkHooks("engine/rqlite", hooks).pipe(
      Effect.andThen(checkOptions("engine/rqlite", RqliteOptions, options)),
      Effect.flatMap((checked) => makeGroups(checked, hooks)),
      Effect.map(withCheckedOptions)
    )
  )

const makeGroups = Effect.fnUntraced(function* (options: RqliteOptions, hooks: EngineHooks) {
  const client = yield* makeRqliteClient(options, hooks)
  const directory = yield* makeGroupDirectory(options, hooks)
  const driver = yield* makeDriver({ options, client, directory })
  const { confirmed, readable } = yield* makePositions(driver, hooks)
  let isTimed = false
  return ConsensusGroups.of({
    engine: "rqlite",
    /** Whether rqlite measures round trips is known from the first reading on. */
    get capabilities() {
      return { targeted: true, waits: true, ownRtt: isTimed ? "row" : "none", term: true } as const
    },
    list: directory.list.pipe(during("list", "*")),
    skipped: directory.skipped,
    status: Effect.fn("rqlite.status")((group: string) =>
      readStatus(driver, group).pipe(
        Effect.map(({ status, version }) => {
          isTimed = timesNodes(version)
          return status
        }),
        during("status", group)
      )
    ),
    reachability: Effect.fn("rqlite.reachability")((group: string) =>
      readNodes(driver, group).pipe(during("reachability", group))
    ),
    probe: Effect.fn("rqlite.probe")((group: string, replica: string) =>
      probeReplica(driver, group, replica).pipe(during("probe", group))
    ),
    rttRows: Effect.fn("rqlite.rttRows")((group: string) => rttRows(driver, group).pipe(during("rttRows", group))),
    clientUrls: (group) => clientUrls(driver, group).pipe(during("reachability", group)),
    inspect: yield* makeInspect(driver, hooks),
    confirmed: (group) => confirmed(group).pipe(during("confirmed", group)),
    readable: (group) => readable(group).pipe(during("readable", group)),
    transferLeadership: Effect.fn("rqlite.transferLeadership")(
      (group: string, target: string, settings?: { readonly term?: number | undefined }) =>
        transfer(driver, group, { target, term: settings?.term }).pipe(during("transfer", group))
    )
  })
})
