/** Compares a group's new CAs with those of the platform and of the other groups. */
import type { X509Certificate } from "node:crypto"

import { fewOf } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { casIn, harmOfNew, leadsTo, titleOfCa } from "../../../hosting/tenantCas.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { refuse } from "../model/errors.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import { replicasIn } from "../state/core/ClusterState.ts"
import type { LastReports } from "../state/lastReports.ts"

/**
 * Returns a check that refuses a harmful CA, and names the groups that share one. `current` is the hash of the file
 * that the group has now. Its CAs pass, because a rotation lists the old CA beside the new one.
 */
export const makeCheckNewCas = Effect.fnUntraced(function* ({ cas, host }: LocalNode, { reportOf }: LastReports) {
  const { members } = yield* Membership
  const stored = (hash: string) =>
    Effect.flatMap(
      Effect.orElseSucceed(cas.textOf(hash), () => ""),
      casIn
    )
  const ofOtherGroups = Effect.fnUntraced(function* (own: string) {
    const { answers } = yield* gather(livingAgents(yield* members), (id) => reportOf(id, () => ({ maxAgeMillis: 0 })))
    const replicas = answers.flatMap(({ value }) => replicasIn(value))
    const hashes = new Map(
      replicas.flatMap(({ group, tenancy }) =>
        group === own || tenancy?.clientCa === undefined ? [] : [[group, tenancy.clientCa] as const]
      )
    )
    return yield* Effect.forEach(hashes, ([group, hash]) => Effect.map(stored(hash), (file) => ({ group, file })), {
      concurrency: 8
    })
  })
  return Effect.fnUntraced(function* (group: string, pem: string, current: string | undefined) {
    const file = yield* casIn(pem)
    const trusted = current === undefined ? [] : yield* stored(current)
    const added = file.filter(({ raw }) => !trusted.some((one) => one.raw.equals(raw)))
    const platform = yield* casIn(yield* Effect.mapError(host.platformCas(), ({ message }) => refuse(message)))
    const [harm] = added.flatMap((ca) => harmOfNew(ca, file, platform) ?? [])
    if (harm !== undefined) return yield* refuse(`${harm}; ${remedy}`)
    const others = yield* ofOtherGroups(group)
    const groupsWhere = (holds: (theirs: typeof file) => boolean) =>
      others.flatMap((other) => (holds(other.file) ? other.group : [])).toSorted()
    for (const ca of added) {
      const opened = groupsWhere((theirs) => !hasCa(theirs, ca) && leadsTo(ca, file, theirs))
      if (opened.length > 0)
        return yield* refuse(
          `the clients of ${titleOfCa(ca)} could also open ${fewOf(opened)}, whose CA has signed it; ${remedy}`
        )
      const admitted = groupsWhere((theirs) => theirs.some((one) => !hasCa(file, one) && leadsTo(one, theirs, [ca])))
      if (admitted.length > 0)
        return yield* refuse(
          `the clients of ${fewOf(admitted)} could also open ${group}, because ${titleOfCa(ca)} has signed their CA; ${remedy}`
        )
    }
    // One tenant may have several groups.
    return added.flatMap((ca) => {
      const shared = groupsWhere((theirs) => hasCa(theirs, ca))
      return shared.length === 0 ? [] : `with ${titleOfCa(ca)}, the group admits the same clients as ${fewOf(shared)}`
    })
  })
})

const remedy = "give the group another CA, such as one of coterie cert ca"

/** A renewed CA has the same name and key. */
const hasCa = (file: ReadonlyArray<X509Certificate>, ca: X509Certificate): boolean =>
  file.some((one) => leadsTo(ca, [], [one]) && leadsTo(one, [], [ca]))
