/** What an inspection asks next, by the answers that it has so far. */
import { isDowngrade } from "../../../core/isDowngrade.ts"
import type { ListedMember, NodeState } from "../RaftSurvey.ts"
import { announcedBy, isHiddenFromClients } from "./addressFindings.ts"
import type { ClusterView } from "./clusterView.ts"
import { twinOf } from "./raftReading.ts"

type View = ClusterView<NodeState>

/** What the next inspection knows of the cluster, so that it finds the others while the local node is down. */
export interface Memory {
  readonly members: ReadonlyArray<ListedMember>
  /** Origins of nodes that have a member's id. No list shows them. */
  readonly twins: ReadonlyArray<string>
}

/** What to remember of a view. */
export const memoryOf = (view: View): Memory => ({
  members: view.members.map(({ id, isVoter, name, origin, peerAddress, peerOrigin }) => ({
    id,
    name,
    isVoter,
    peerAddress,
    peerOrigin,
    origin
  })),
  twins: view.strays.filter(({ last }) => twinOf(view, last) !== undefined).map(({ origin }) => origin)
})

/**
 * The address that the configured node announces to clients. That node is read at the configured URL, so nothing else tries it.
 * It is tried only where other members answer: from behind a tunnel, no announced address would work.
 */
export const announcedToTry = (view: View): string | undefined => {
  const { local, running } = view
  const self = running.find(({ origin }) => origin === local)
  const origin = self && announcedBy(view, self.id)
  if (self === undefined || origin === undefined || origin === local || running.length < 2) return undefined
  return isHiddenFromClients(view, self) || isDowngrade(local, origin) ? undefined : origin
}

/** The ids of the members to ask the leader about. */
export const silentButReached = ({ members }: View): ReadonlyArray<string> =>
  members.filter(({ isReachedByPeers }) => isReachedByPeers === true).map(({ id }) => id)

/** The peer ports that have TLS. */
export const securePeerOrigins = ({ members }: View): ReadonlyArray<string> =>
  members.flatMap(({ peerOrigin }) => (peerOrigin?.startsWith("https:") === true ? [peerOrigin] : []))
