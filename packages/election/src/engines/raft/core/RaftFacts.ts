/** What the rules of etcd and rqlite know about a cluster. */
import type { MemberSilence } from "../../../EngineReading.ts"
import type { EarlierLook } from "../../diagnosis/core/rule.ts"
import type { NodeState, RaftSurvey } from "../RaftSurvey.ts"
import type { Validity } from "../Validity.ts"
import { clusterView } from "./clusterView.ts"
import { type ClusterView, unwellOf } from "./view/ClusterView.ts"

/** A member, and the chain at its peer port; empty if that was not read. */
export interface PeerChain {
  readonly name: string
  readonly chain: ReadonlyArray<Validity>
  readonly silence?: MemberSilence | undefined
  /** It has problems with its peers now, and they verify its certificate. */
  readonly mustFitHost?: boolean | undefined
  /** At each new connection, its peers demand that its certificate names its host. */
  readonly isHostVerified?: boolean | undefined
}

/** What the rules about peer certificates need. */
export interface PeerFacts {
  readonly peers: ReadonlyArray<PeerChain>
  /** In ms since 1970. */
  readonly nowMillis: number
}

/** One cluster, with its certificates. */
export interface RaftFacts<State extends NodeState = NodeState> extends ClusterView<State>, PeerFacts {
  /** Our own client certificate. */
  readonly ownChain: ReadonlyArray<Validity>
  /** What a new TLS connection to each running member has shown: its chain, or why it failed. */
  readonly handshakes: ReadonlyArray<{
    readonly name: string
    readonly chain: ReadonlyArray<Validity>
    readonly failure: MemberSilence | undefined
  }>
}

/** The facts of a survey. `verifiesHosts` says whether a member checks the names in its peers' certificates. */
export const raftFacts = <State extends NodeState>(
  survey: RaftSurvey<State>,
  verifiesHosts: (state: State) => boolean
): RaftFacts<State> => {
  const view = clusterView(survey)
  const unwell = unwellOf(view)
  const isHostVerified = view.members.length > 1 && view.running.some(({ last }) => verifiesHosts(last))
  return {
    ...view,
    nowMillis: survey.atMillis ?? 0,
    ownChain: survey.ownChain ?? [],
    handshakes: view.running.map(({ name, origin }) => {
      const outcome = survey.handshakes?.get(origin) ?? []
      return "cause" in outcome ? { name, chain: [], failure: outcome } : { name, chain: outcome, failure: undefined }
    }),
    peers: view.members.flatMap((member) => {
      const { isOutOfReach, name, peerOrigin = "" } = member
      const silence = isOutOfReach ? undefined : member.silence
      const chain = survey.peerChains?.get(peerOrigin)
      const mustFitHost = isHostVerified && unwell.includes(member) && !isOutOfReach
      return chain === undefined ? [] : [{ name, chain, silence, isHostVerified, mustFitHost }]
    })
  }
}

/** The first answers of the members that were asked again, under the present leader. */
export const earlierFacts = <Facts extends RaftFacts>(facts: Facts): EarlierLook<Facts> | undefined => {
  const watched = facts.running.filter(({ millisBetween }) => millisBetween !== undefined)
  if (watched.length === 0) return undefined
  return {
    facts: { ...facts, running: watched.map((member) => Object.assign({}, member, { last: member.first })) },
    millisAgo: Math.min(...watched.map(({ millisBetween = 0 }) => millisBetween))
  }
}
