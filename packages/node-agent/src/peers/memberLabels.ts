/** What an agent says of itself to the other members. */
import type { Member, Membership, Metadata } from "@coterie/membership"
import { labelsMax } from "@coterie/membership/internal/core/clusterLimits"
import { Effect, Semaphore } from "effect"

import type { RuntimeConfig } from "../config/runtimeConfig.ts"
import { noServer, serverLabel } from "../core/labels.ts"
import { version } from "../version.ts"

export const versionLabel = "coterie/version"

/** The label of a draining node. */
export const drainingLabel = "coterie/draining"

/** The labels of a node: its tags, its zone, the version of its agent, and whether it runs apart from all servers. */
export const memberLabels = ({ node: { colocated, tags, zone } }: Pick<RuntimeConfig, "node">): Metadata => ({
  ...tags,
  ...(zone === undefined ? {} : { zone }),
  ...(colocated === false ? { [serverLabel]: noServer } : {}),
  [versionLabel]: version
})

const changingLabels = Semaphore.makeUnsafe(1)

/**
 * Sets one label of this node, or with undefined removes it. When the tags leave no room for all, `serverLabel` gives
 * way.
 */
export const setLabel = Effect.fnUntraced(
  function* (membership: Membership["Service"], label: string, value: string | undefined) {
    const own = (yield* membership.members).find(({ id }) => id === membership.self)?.metadata ?? {}
    // Such an agent reaches another server with each connection.
    if (label === serverLabel && own[label] === noServer) return
    const wanted = Object.entries({ ...own, [label]: value }).filter(
      (entry): entry is [string, string] => entry[1] !== undefined
    )
    const next = Object.fromEntries(wanted.length > labelsMax ? wanted.filter(([key]) => key !== serverLabel) : wanted)
    if (next[label] !== own[label]) yield* Effect.ignore(membership.setMetadata(next))
  },
  (change) => changingLabels.withPermit(change)
)

/** Whether a member reports that it is draining. */
export const isDraining = ({ metadata }: Pick<Member, "metadata">): boolean => metadata[drainingLabel] !== undefined
