/**
 * `ConsensusGroups` over NATS JetStream: one group to each replicated stream and consumer of an account, and `meta`.
 * Names are `stream/ORDERS`, `consumer/ORDERS/worker` and `meta`; replicas are server names. Targeted from nats-server
 * 2.11 on; before that, `transferLeadership` is `Unsupported` and `stepDown` is what is left.
 *
 * The account needs `$JS.API.STREAM.{LIST,INFO.*,LEADER.STEPDOWN.*}` and the same of `CONSUMER`. Terms, `meta`,
 * positions and round trips of the servers need the system account. Servers that want TLS before they say anything
 * (`handshake_first`) are not supported.
 */
import { ConsensusGroups, type StepDownOptions, UnknownGroup } from "@coterie/election"
import { during, type Reason, withCheckedOptions, within, withStatuses } from "@coterie/election/driver"
import { checkOptions, refuseUnknown } from "@coterie/membership/internal/options"
import { Effect, identity, Layer } from "effect"

import { obeysTarget } from "./core/natsAnswers.ts"
import { makeAccount, makeDriver, probeReplica, reachability, readGroup, reasoned } from "./driver.ts"
import { makeGroupDirectory } from "./groupDirectory.ts"
import { makeInspect } from "./inspect/makeInspect.ts"
import { makeNatsClient, type NatsHooks } from "./NatsClient.ts"
import { NatsOptions } from "./NatsOptions.ts"
import { makePositions } from "./positions.ts"
import { rttRows } from "./rttRows.ts"
import { makeServerDirectory } from "./serverDirectory.ts"
import { transfer } from "./transfer.ts"

export { natsDiagnosis } from "./diagnosis.ts"
export { type NatsHooks } from "./NatsClient.ts"
export { NatsOptions } from "./NatsOptions.ts"
export { natsShowsAgents } from "./showsAgents.ts"

/**
 * Provides `ConsensusGroups` for the groups that have a replica on one NATS server. An invalid option is a defect
 * (`OptionInvalid`).
 */
export const layerNats = (
  options: (typeof NatsOptions)["~type.make.in"],
  hooks: NatsHooks = {}
): Layer.Layer<ConsensusGroups> =>
  Layer.effect(
    ConsensusGroups,
    refuseUnknown("engine/nats", ["onRequest"], hooks).pipe(
      Effect.andThen(checkOptions("engine/nats", NatsOptions, options)),
      Effect.flatMap((checked) => makeGroups(checked, hooks)),
      Effect.map(withCheckedOptions)
    )
  )

/** Names that an error lists at most. */
const knownShown = 20

const makeGroups = Effect.fnUntraced(function* (options: NatsOptions, hooks: NatsHooks) {
  let isTargeted = true
  const plain = yield* makeNatsClient(options, hooks)
  const local = Effect.tap(plain.local, ({ version }) => Effect.sync(() => (isTargeted = obeysTarget(version))))
  const client = { ...plain, local }
  const servers = makeServerDirectory(options, reasoned(client.local))
  let listed: ReadonlyArray<string> = []
  const account = yield* makeAccount(client, options)
  const driver = yield* makeDriver({ options, client, servers, account, known: () => listed })
  const { list, skipped, statuses } = yield* makeGroupDirectory(driver, (names) => (listed = names))
  const { confirmed, readable } = yield* makePositions(driver)
  const listAgain = Effect.orElseSucceed(list, () => listed)
  const known = Effect.suspend(() => (listed.length > 0 ? Effect.succeed(listed) : listAgain))
  const named = namingKnownGroups(known)
  const status = (group: string) => Effect.map(readGroup(driver, group), (reading) => reading.status)
  const groups = ConsensusGroups.of({
    engine: "nats",
    /** Targeted as the server's version was at the last reading; taken for new before the first one. */
    get capabilities() {
      return {
        targeted: isTargeted,
        waits: false,
        ownRtt: options.system === undefined ? "none" : "matrix",
        term: options.system !== undefined
      } as const
    },
    list: list.pipe(during("list", "*")),
    skipped,
    status: Effect.fn("nats.status")((group: string) => status(group).pipe(named, during("status", group))),
    reachability: Effect.fn("nats.reachability")((group: string) =>
      reachability(driver, group).pipe(named, during("reachability", group))
    ),
    probe: Effect.fn("nats.probe")((group: string, replica: string) =>
      probeReplica(driver, group, replica).pipe(named, during("probe", group))
    ),
    transferLeadership: Effect.fn("nats.transferLeadership")(
      (group: string, target: string, settings?: { readonly term?: number | undefined }) =>
        transfer(driver, group, { target, term: settings?.term }).pipe(named, during("transfer", group))
    ),
    rttRows: Effect.fn("nats.rttRows")((group: string) => rttRows(driver, group).pipe(named, during("rttRows", group))),
    inspect: makeInspect(driver),
    clientUrls: (group) => servers.all.pipe(during("reachability", group)),
    confirmed: (group) => confirmed(group).pipe(named, during("confirmed", group)),
    readable: (group) => readable(group).pipe(named, during("readable", group)),
    readsAnyReplica: true,
    stepDown: Effect.fn("nats.stepDown")((group: string, { deadline, term }: StepDownOptions = {}) =>
      transfer(driver, group, { target: undefined, term }).pipe(
        deadline === undefined ? identity : within(deadline),
        named,
        during("stepDown", group)
      )
    )
  })
  return withStatuses(groups, statuses.pipe(during("list", "*")))
})

/** Has an `UnknownGroup` list the groups that there are. */
const namingKnownGroups =
  (groups: Effect.Effect<ReadonlyArray<string>>) =>
  <A>(effect: Effect.Effect<A, Reason>) =>
    Effect.catchTag(effect, "UnknownGroup", () =>
      Effect.flatMap(groups, (known) => Effect.fail<Reason>(new UnknownGroup({ known: known.slice(0, knownShown) })))
    )
