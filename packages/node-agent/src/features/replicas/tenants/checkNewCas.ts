/** Compares a group's new CAs with those of the platform and of the other groups. */
import { fewOf } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { casIn, harmOfNew, leadsTo, titleOfCa } from "../../../runtime/credentials/tenantCas.ts"
import { gather, livingAgents } from "../../../runtime/peers/gather.ts"
import { refuse } from "../model/errors.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { LastReports } from "../state/lastReports.ts"

/**
 * Returns a check that refuses a harmful CA, and gives warnings. `current` is the hash of the file that the group has
 * now. Its CAs pass, because a rotation lists the old CA beside the new one.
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
    const replicas = answers.flatMap(({ value }) => [...value.groupReports.values()].flatMap((one) => one.replicas))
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
    if (harm !== undefined) return yield* refuse(`${harm}; give the group another CA, such as one of coterie cert ca`)
    const others = yield* ofOtherGroups(group)
    const groupsWhere = (holds: (theirs: typeof file) => boolean) =>
      others.flatMap((other) => (holds(other.file) ? other.group : [])).toSorted()
    return added.flatMap((ca) => {
      const opened = groupsWhere((theirs) => leadsTo(ca, file, theirs))
      const admitted = groupsWhere((theirs) => theirs.some((one) => leadsTo(one, theirs, [ca])))
      return [
        opened.length > 0 &&
          `warning: the clients of ${titleOfCa(ca)} can also open ${fewOf(opened)}, whose CA is the same or has signed it`,
        admitted.length > 0 &&
          `warning: the clients of ${fewOf(admitted)} can also open ${group}, because their CA is ${titleOfCa(ca)} or is signed by it`
      ].filter((warning) => warning !== false)
    })
  })
})
