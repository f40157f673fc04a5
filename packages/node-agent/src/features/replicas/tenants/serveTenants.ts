/** Checks a request's CA and limit, and describes a tenant. The agent that gets the request does both. */
import { X509Certificate } from "node:crypto"

import { fewOf, formatBytes, listed } from "@coterie/election/rules"
import { Membership, PeerCalls } from "@coterie/membership"
import { Effect } from "effect"

import { isGroupName } from "../../../core/isGroupName.ts"
import { EngineHealth } from "../../../engines/EngineHealth.ts"
import { toSentence } from "../../../hosting/replicaFailure.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { refuse } from "../model/errors.ts"
import type { GroupRecord } from "../model/responses.ts"
import { tenantCall, type TenantFacts } from "../model/tenantCalls.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { LastReports } from "../state/lastReports.ts"
import { makeCheckNewCas } from "./checkNewCas.ts"
import { checkClientCa, hashOfCa } from "./clientCaFile.ts"

/** `clientCa` is the file's text here, and its hash from here on. Null removes a setting. */
interface Wanted {
  readonly clientCa?: string | null | undefined
  readonly maxBytes?: number | null | undefined
  readonly dryRun?: boolean | undefined
}

/** An empty group of either engine fits. */
const limitMin = 2 ** 20

export type Tenants = Effect.Success<ReturnType<typeof serveTenants>>

/** Serves the other agents until the scope closes. */
export const serveTenants = Effect.fnUntraced(function* (node: LocalNode, reports: LastReports) {
  const { cas, host } = node
  const checkNewCas = yield* makeCheckNewCas(node, reports)
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const health = yield* EngineHealth
  const here = ({ group, profile }: Record<"group" | "profile", string>) =>
    isGroupName(group)
      ? Effect.map(toSentence(host.describeTenant(group, profile)), (facts) => facts ?? null)
      : Effect.succeed({ replicas: [] })
  yield* tenantCall.serve(calls, here)
  const askAll = Effect.fnUntraced(function* (group: string, profile: string) {
    const agents = livingAgents(yield* members).toSorted()
    const { answers } = yield* gather(agents, (id): Effect.Effect<TenantFacts | null, unknown> =>
      id === self ? here({ group, profile }) : tenantCall.call(calls, id, { group, profile })
    )
    const facts = answers.flatMap(({ agent, value }) => (value === null ? [] : Object.assign({ agent }, value)))
    return { facts, unable: agents.filter((id) => !facts.some(({ agent }) => agent === id)) }
  })
  return {
    /**
     * Returns the settings for the coordinator, warnings, and what to tell the operator about a new group. `current`
     * reads the group, if it exists.
     */
    admit: Effect.fnUntraced(function* <E>(
      group: string,
      profile: string,
      { clientCa, dryRun, maxBytes }: Wanted,
      current: Effect.Effect<Pick<GroupRecord, "clientCa"> | undefined, E>
    ) {
      const pem =
        typeof clientCa === "string"
          ? yield* Effect.mapError(checkClientCa("the CA file", clientCa), ({ message }) => refuse(message))
          : clientCa
      const { facts, unable } = yield* askAll(group, profile)
      const refusal = refusalOf({ clientCa, maxBytes }, profile, facts, unable)
      if (refusal !== undefined) return yield* refuse(refusal)
      const former = facts.filter((one) => (one.profile?.formerFiles?.length ?? 0) > 0)
      if (former.length > 0 && (yield* current) === undefined) return yield* refuse(describeFormerFiles(former))
      const warnings = typeof pem === "string" ? yield* checkNewCas(group, pem, (yield* current)?.clientCa) : []
      if (typeof pem === "string" && dryRun !== true && !(yield* cas.share(pem)))
        return yield* refuse("too few agents could store the CA; check their disks")
      const files = [...new Set(facts.flatMap((one) => one.profile?.namedFiles ?? []))]
      const named = `the profile gives it ${listed(files)}`
      return {
        settings: {
          ...(pem !== undefined && { clientCa: pem === null ? null : hashOfCa(pem) }),
          ...(maxBytes !== undefined && { maxBytes })
        },
        warnings,
        sentences: [...describeAccess(group, facts, pem ?? undefined), ...(files.length === 0 ? [] : [named])]
      }
    }),
    detailsOf: Effect.fnUntraced(function* ({ clientCa, group, profile = "default" }: GroupRecord) {
      const [{ facts }, readings] = yield* Effect.all([askAll(group, profile), health.inspect({ groups: [group] })], {
        concurrency: 2
      })
      const pem = clientCa === undefined ? undefined : yield* Effect.orElseSucceed(cas.textOf(clientCa), () => "")
      return {
        access: describeAccess(group, facts, pem),
        findings: readings.flatMap(({ reading }) => reading.findings),
        replicas: facts.flatMap(({ replicas }) => replicas)
      } satisfies GroupRecord["details"]
    })
  }
})

const refusalOf = (
  { clientCa, maxBytes }: Wanted,
  profile: string,
  facts: ReadonlyArray<TenantFacts & { readonly agent: string }>,
  unable: ReadonlyArray<string>
): string | undefined => {
  if (typeof maxBytes === "number" && !(Number.isSafeInteger(maxBytes) && maxBytes >= limitMin))
    return `a group's limit is a whole number of bytes, and at least ${formatBytes(limitMin)}`
  if ((clientCa ?? maxBytes ?? undefined) !== undefined && unable.length > 0)
    return `${fewOf(unable)} did not confirm support for a CA or a limit; start those agents first, or give a custom host the member tenants`
  const open = facts.filter((one) => one.profile?.verifiesClients === false).map(({ agent }) => agent)
  if (typeof clientCa !== "string") return undefined
  if (open.length > 0)
    return `on ${fewOf(open)}, the profile ${profile} does not verify clients' certificates, so a CA would keep nobody out; coterie init --platform writes the flags`
  const unconfined = facts.filter((one) => one.profile?.seesOtherGroups === true).map(({ agent }) => agent)
  return unconfined.length > 0
    ? `on ${fewOf(unconfined)}, the tenant could read the other groups' files; set replicas.profiles.${profile}.confine: true there, and run coterie reload and coterie restart`
    : undefined
}

const describeFormerFiles = (facts: ReadonlyArray<TenantFacts & { readonly agent: string }>): string => {
  const paths = listed([...new Set(facts.flatMap(({ profile }) => profile?.formerFiles ?? []))])
  return `on ${fewOf(facts.map(({ agent }) => agent))}, the profile would give it ${paths} of an earlier group of this name; replace that content on every machine, or choose another name`
}

const describeAccess = (
  group: string,
  all: ReadonlyArray<TenantFacts>,
  pem: string | undefined
): ReadonlyArray<string> => {
  const profiles = all.flatMap(({ profile }) => profile ?? [])
  if (profiles.length === 0) return []
  const own = pem === undefined ? "" : `its own CA${fingerprintsOf(pem)}, or of `
  const who = profiles.every(({ verifiesClients }) => verifiesClients)
    ? `group ${group} accepts certificates of ${own}the platform's CA, which opens every group`
    : `group ${group} asks for no certificate, so only its engine's own users can keep a client out`
  return profiles.some(({ seesOtherGroups }) => seesOtherGroups)
    ? [who, "its clients can read other groups' files, unless the profile has confine: true"]
    : [who]
}

const fingerprintsOf = (pem: string): string => {
  const blocks = pem.split(/^(?=-----BEGIN )/m).filter((block) => block !== "")
  return blocks.length === 0
    ? ""
    : ` (SHA-256 ${listed(blocks.map((block) => new X509Certificate(block).fingerprint256.slice(0, 11)))})`
}
