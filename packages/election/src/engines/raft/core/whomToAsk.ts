/** Which nodes an inspection queries next, given the responses so far. */
import { isDowngrade } from "../../core/isDowngrade.ts"
import type { ListedMember, NodeState } from "../RaftSurvey.ts"
import { atPeerHost } from "./addresses.ts"
import { announcedBy, type ClusterView, isHiddenFromClients, twinOf } from "./view/ClusterView.ts"
import { isNode } from "./view/identity.ts"

type View = ClusterView<NodeState>

/** What the next inspection knows of the cluster, so that it finds the others while the local node is down. */
export interface Memory {
  readonly members: ReadonlyArray<ListedMember>
  /** Origins of nodes that have a member's id. No list shows them. */
  readonly twins: ReadonlyArray<string>
}

/** What to remember of a survey's last view. Only its first view may have the origin of a member that died in between. */
export const memoryOf = (view: View, first: View): Memory => ({
  members: view.members.map(({ id, isVoter, name, origin, peerAddress, peerOrigin }) => ({
    id,
    name,
    isVoter,
    peerAddress,
    peerOrigin,
    origin: origin ?? first.members.find((member) => isNode(member, { id, peerAddress }))?.origin
  })),
  twins: view.strays.filter(({ last }) => twinOf(view, last) !== undefined).map(({ origin }) => origin)
})

/**
 * The address that the configured node announces to clients. That node is read at the configured URL, so nothing else
 * tries it. It is tried only where other members answer: from behind a tunnel, no announced address would work.
 */
export const announcedToTry = (view: View): string | undefined => {
  const { local, running } = view
  const self = running.find(({ origin }) => origin === local)
  const origin = self && announcedBy(view, self.id)
  if (self === undefined || origin === undefined || origin === local || running.length < 2) return undefined
  return isHiddenFromClients(view, self) || isDowngrade(local, origin) ? undefined : origin
}

/** The ids of the members to ask the leader about. */
export const reachedOnlyByPeers = ({ members }: View): ReadonlyArray<string> =>
  members.filter(({ isReachedByPeers }) => isReachedByPeers === true).map(({ id }) => id)

/** The peer ports that have TLS. */
export const securePeerOrigins = ({ members }: View): ReadonlyArray<string> =>
  members.flatMap(({ peerOrigin }) => (peerOrigin?.startsWith("https:") === true ? [peerOrigin] : []))

/**
 * Origins to try for an unreachable member that its peers still reach: the host of its peer address, with the port that
 * it announces or the local node's port. Maps each origin to that peer address.
 */
export const originsAtPeerHosts = ({ local, members }: View): ReadonlyMap<string, string> =>
  new Map(
    members
      .filter(({ isReachedByPeers, silence }) => isReachedByPeers === true && silence?.cause !== "login")
      .flatMap(({ origin, peerAddress }) =>
        (origin === undefined ? [] : [origin, local])
          .flatMap((sample) => atPeerHost(sample, peerAddress) ?? [])
          .map((guess) => [guess, peerAddress] as const)
      )
  )

/**
 * The view in which the configured node has the address that it announces. The configured URL may lead to another
 * member at each request.
 */
export const atOwnAddresses = <State extends NodeState>(
  view: ClusterView<State>,
  announced: string | undefined
): ClusterView<State> => ({
  ...view,
  running: view.running.map((member) =>
    member.origin === view.local ? { ...member, origin: announced ?? member.origin } : member
  )
})
