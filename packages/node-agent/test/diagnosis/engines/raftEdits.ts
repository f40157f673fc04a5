/** Edits that etcd and rqlite share. In JSON, a map is a list of pairs. */
import type { Edit, Suite } from "../Suite.ts"

const day = 86_400_000

export const setPair = (pairs, key: string, value: unknown) => [
  ...(pairs ?? []).filter(([own]) => own !== key),
  [key, value]
]

/** A cluster of three that all answer. `other` neither leads nor was asked first. */
const clusterOf = (survey) => {
  const { leader: leaderId, members: listed } = survey.answers[0].first
  const members = structuredClone(listed)
  const leader = members.find(({ id }) => id === leaderId)
  const other = members.findLast(({ id, origin }) => id !== leaderId && origin !== survey.local)
  /** Changes both answers of these members. */
  const change = (some, edit: (state, look: "first" | "last") => unknown) => {
    for (const node of survey.answers.filter(({ origin }) => [some].flat().some((one) => one.origin === origin))) {
      Object.assign(node, { last: node.last ?? structuredClone(node.first), millisBetween: 600 })
      for (const look of ["first", "last"] as const) edit(node[look], look)
    }
  }
  const cut = (from, to, cause = "unknown") =>
    change(from, (state) => {
      for (const { id } of [to].flat()) state.links = setPair(state.links, id, { cause, detail: "" })
    })
  return {
    survey,
    members,
    leader,
    other,
    change,
    cut,
    /** Changes the entry of a member in every list. */
    relist: ({ id }, fields: object) =>
      change(members, (state) => Object.assign(state.members.find((member) => member.id === id) ?? {}, fields)),
    silence: ({ origin }, cause: string) => {
      survey.answers = survey.answers.filter((node) => node.origin !== origin)
      survey.silences = setPair(survey.silences, origin, { cause, detail: "" })
    },
    /** Cuts `other` off, as its own and the other members' answers show it after a few seconds. */
    partition: () => {
      const rest = members.filter((member) => member !== other)
      cut(other, rest)
      cut(rest, other)
      change(other, (state) => Object.assign(state, { leader: null }, "isConfirmed" in state && { isConfirmed: false }))
    }
  }
}

export const inCluster =
  (edit: (cluster: ReturnType<typeof clusterOf>) => unknown): Edit =>
  (answers) =>
    edit(clusterOf(answers.groups[0].survey))

const certificate = ({ atMillis }, daysLeft: number) => ({
  fromMillis: atMillis - 300 * day,
  toMillis: atMillis + daysLeft * day,
  to: new Date(atMillis + daysLeft * day).toISOString()
})

const peerLeafOf = (survey, { peerOrigin }) => survey.peerChains.find(([origin]) => origin === peerOrigin)[1][0]

/** A member that is cut off, and whose peer certificate has these fields. */
export const withPeerCertificate = (fields: (survey) => object) =>
  inCluster(({ other, partition, survey }) => {
    partition()
    Object.assign(peerLeafOf(survey, other), fields(survey))
  })

/** The edits of the rules that both engines have. */
export const sharedEdits = (engine: string): Suite["edits"] => ({
  partitioned: [`${engine}/healthy-with-tls`, inCluster(({ partition }) => partition())],
  "certificate-expires": [
    `${engine}/healthy-with-tls`,
    inCluster(
      ({ other, survey }) => (survey.handshakes = setPair(survey.handshakes, other.origin, [certificate(survey, 20)]))
    )
  ],
  "certificate-refused-anew": [
    `${engine}/healthy-with-tls`,
    inCluster(({ other, survey }) => {
      survey.handshakes = setPair(survey.handshakes, other.origin, {
        cause: "certificate",
        detail: "certificate has expired"
      })
    })
  ],
  "peer-certificate-expired": [
    `${engine}/healthy-with-peer-tls`,
    withPeerCertificate((survey) => certificate(survey, -1))
  ],
  "announces-no-tls": [
    `${engine}/healthy-with-tls`,
    inCluster(({ other, relist, silence }) => {
      relist(other, { origin: other.origin.replace("https:", "http:") })
      silence(other, "unknown")
    })
  ],
  "two-versions": [
    `${engine}/healthy`,
    inCluster(({ change, other }) => change(other, (state) => (state.version = "3.5.0")))
  ],
  "removed-and-still-running": [
    `${engine}/healthy`,
    inCluster(({ change, members, other, survey }) => {
      survey.local = other.origin
      change(
        members.filter((member) => member !== other),
        (state) => (state.members = state.members.filter(({ id }) => id !== other.id))
      )
      change(other, (state) => (state.leader = null))
    })
  ],
  "second-group-unread": [
    `${engine}/healthy`,
    ({ groups }) => groups.push({ group: "other", failure: "connection refused" })
  ]
})

const surveysOf = ({ groups }) => groups.flatMap(({ survey }) => survey ?? [])

export const inEachSurvey =
  (edit: (survey) => unknown): Edit =>
  (answers) =>
    surveysOf(answers).forEach(edit)

const statesOf = ({ answers }) => answers.flatMap(({ first, last }) => [first, last ?? []].flat())

export const inEachState = (edit: (state) => unknown): Edit => inEachSurvey((survey) => statesOf(survey).forEach(edit))

export const reorder = inEachSurvey((survey) => {
  const { answers, data, handshakes, peerChains, peerPorts, silences } = survey
  const lists = statesOf(survey).flatMap(({ links, members }) => [links, members])
  for (const list of [answers, data, data?.hashes, data?.flags, handshakes, peerChains, peerPorts, silences, ...lists])
    if (Array.isArray(list)) list.reverse()
})

/** At its port for clients, and at its peer port if that has TLS. A certificate that is at fault already stays. */
export const withExpiringCertificate = (name: string): Edit =>
  inEachSurvey((survey) => {
    const member = statesOf(survey)
      .flatMap(({ members }) => members)
      .find((one) => one.name === name)
    const expiring = certificate(survey, 1)
    const isSound = (outcome) =>
      Array.isArray(outcome) && outcome.every(({ toMillis }) => toMillis > survey.atMillis + 30 * day)
    for (const { origin } of survey.answers.filter(({ first }) => first.id === member?.id))
      if (isSound(new Map(survey.handshakes).get(origin) ?? []))
        survey.handshakes = setPair(survey.handshakes, origin, [expiring])
    const chain = new Map(survey.peerChains).get(member?.peerOrigin)
    if (isSound(chain)) chain.push(expiring)
  })
