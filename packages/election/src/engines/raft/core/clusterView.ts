/** Combines the nodes' responses into one view: the members, the leader, and the state of each replica. */
import type { NodeState, RaftSurvey } from "../RaftSurvey.ts"
import { askedMember } from "./view/askedMember.ts"
import type { ClusterView } from "./view/ClusterView.ts"
import { isForeign, isNode, referenceOf } from "./view/identity.ts"
import { leaderOf, outOfReach, withStates } from "./view/replicaStates.ts"

export const clusterView = <State extends NodeState>(given: RaftSurvey<State>): ClusterView<State> => {
  const answers = given.answers.map(({ first, last = first, millisBetween, origin }) => ({
    origin,
    first,
    last,
    millisBetween
  }))
  const survey = { ...given, answers }
  const reference = referenceOf(survey)
  const listed = (reference?.members ?? survey.remembered).toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const own = survey.answers.filter(({ last }) => !isForeign(last, listed, reference?.clusterId))
  const asked = listed.map((member) => askedMember(member, survey, own))
  const leader = leaderOf(asked)
  const members = withStates(asked, leader, outOfReach(asked, leader, survey.local))
  return {
    local: survey.local,
    members,
    running: members.flatMap((member) => (member.answers ? [{ ...member, ...member.answers }] : [])),
    leader: members.find(({ id }) => id === leader?.id),
    strays: survey.answers
      .toSorted((a, b) => (a.origin < b.origin ? -1 : 1))
      .filter(
        ({ last, origin }) =>
          last.id !== undefined &&
          !members.some((member) => member.origin === origin || (member.answers !== undefined && isNode(member, last)))
      )
  }
}
