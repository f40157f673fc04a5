/**
 * Valkey or Redis outside a Cluster: a single server, a primary with replicas, or all the primaries that some Sentinels
 * watch. It reads them, and hands a primary over without losing an acknowledged write. docs/operators/sentinel.md lists
 * the permissions that this needs.
 */
import { checkOptions } from "@coterie/membership/internal/options"
import { Duration, Effect, type Scope } from "effect"

import { HandOverFailed } from "../../HandOver.ts"
import { surveyTwice } from "../../valkey/driver/inspectCluster.ts"
import { causeOf } from "../../valkey/driver/readGreeting.ts"
import { showsAgents } from "../../valkey/driver/showsAgents.ts"
import type { ValkeyClientMissing, ValkeyCommandFailed } from "../../valkey/driver/ValkeyClient.ts"
import { ValkeyOptions } from "../../valkey/driver/ValkeyOptions.ts"
import { chooseMethod } from "./chooseMethod.ts"
import { type Login, makeConnections } from "./connections.ts"
import { readFacts } from "./core/facts.ts"
import { planHandOver, unrestIn } from "./core/planHandOver.ts"
import { isInDoubt } from "./core/reading.ts"
import { type HandedOver, handOver } from "./handOver.ts"
import { makeSurvey } from "./makeSurvey.ts"
import type { SentinelInspection } from "./Survey.ts"

export { sentinelReading } from "./core/reading.ts"
export { sentinelRules } from "./core/rules.ts"
export { SentinelInspection } from "./Survey.ts"

/** How to reach the servers. `nodes` may be servers or Sentinels. */
export interface SentinelOptions extends Pick<
  (typeof ValkeyOptions)["~type.make.in"],
  "nodes" | "password" | "timeout" | "tls" | "username"
> {
  /** The Sentinels' own credentials. Default: none, or those of the servers if the Sentinels require authentication. */
  readonly sentinelLogin?: Login | undefined
}

interface HandOverOptions {
  /** Goes on although the user's own permissions cannot be checked. Default false. */
  readonly acceptsUnchecked?: boolean | undefined
  /** The codes of findings that are no reason to refuse, if they are waivable. Default: none. */
  readonly ignored?: ReadonlyArray<string> | undefined
}

/** The servers and their Sentinels. */
export interface SentinelDriver {
  /** Whether the address belongs to a Cluster, which this driver does not read. */
  isCluster(address: string): Effect.Effect<boolean, ValkeyCommandFailed>
  /**
   * Takes what `sentinelReading` judges, within `timeout`. `isThorough` adds users and credentials. Fails only if no
   * member is known.
   */
  inspect(timeout: Duration.Duration, isThorough?: boolean): Effect.Effect<SentinelInspection, ValkeyCommandFailed>
  /** Whether these servers list an agent of Coterie among their clients. */
  readonly showsAgents?: (addresses: ReadonlyArray<string>) => Effect.Effect<boolean>
  /** Says so while a failover is running, or the Sentinels disagree. */
  readonly unrest: Effect.Effect<string | undefined, ValkeyCommandFailed>
  /** Fails if `handOver` would refuse, and changes nothing. Returns a sentence for each thing that it could not check. */
  checkHandOver(
    group: string,
    from: string,
    options?: HandOverOptions
  ): Effect.Effect<ReadonlyArray<string>, HandOverFailed>
  /**
   * Has the Sentinels replace the primary `from`, and reads back that one primary is left, without a pause. Once it has
   * begun, it cannot be interrupted, and ends within about 30 s.
   */
  handOver(group: string, from: string, options?: HandOverOptions): Effect.Effect<HandedOver, HandOverFailed>
}

/** Enough to hear a Sentinel's greeting, and then wait for a member that hangs. */
const surveyTimeout = Duration.seconds(5)

/** Connects at its first use, until the scope closes. Options that break a rule of `ValkeyOptions` are a defect. */
export const makeSentinelDriver = Effect.fnUntraced(function* ({
  sentinelLogin,
  ...options
}: SentinelOptions): Effect.fn.Return<SentinelDriver, ValkeyClientMissing, Scope.Scope> {
  const connections = yield* makeConnections(
    yield* checkOptions("engine/sentinel", ValkeyOptions, options),
    sentinelLogin
  )
  const take = makeSurvey(connections)
  const inspect: SentinelDriver["inspect"] = (timeout, isThorough = false) =>
    surveyTwice((time) => take(time, isThorough), isInDoubt, timeout)
  const prepare = Effect.fnUntraced(function* (
    group: string,
    from: string,
    { acceptsUnchecked = false, ignored }: HandOverOptions = {}
  ) {
    const inspection = yield* Effect.mapError(
      inspect(surveyTimeout, true),
      ({ message }) => new HandOverFailed({ kind: "notNow", detail: message })
    )
    const plan = planHandOver(inspection, group, from, ignored)
    if ("kind" in plan) return yield* new HandOverFailed(plan)
    return { plan, method: yield* chooseMethod(connections, plan, acceptsUnchecked) }
  })
  return {
    isCluster: (address) =>
      Effect.matchEffect(connections.modeAt(address), {
        onSuccess: (mode) => Effect.succeed(mode === "cluster"),
        onFailure: (failure) =>
          // A wrong password ends the connection, and so is no refusal of the command.
          failure.isRefusal || causeOf(failure) === "login"
            ? Effect.flatMap(connections.lacksCluster(address), (lacks) =>
                lacks ? Effect.succeed(false) : Effect.fail(failure)
              )
            : Effect.fail(failure)
      }),
    inspect,
    showsAgents: (addresses) => showsAgents(connections.toServer, addresses),
    unrest: Effect.map(take(surveyTimeout, false), (survey) =>
      readFacts(survey)
        .shards.map(unrestIn)
        .find((reason) => reason !== undefined)
    ),
    checkHandOver: (...request) => Effect.map(prepare(...request), ({ plan }) => plan.unchecked),
    handOver: (...request) =>
      Effect.flatMap(prepare(...request), ({ method, plan }) => handOver(connections, plan, method))
  }
})
