/** From a survey to its reading. */
import type { EngineReading } from "../../../EngineReading.ts"
import type { NodeState, RaftSurvey } from "../RaftSurvey.ts"
import { announcedBy, wrongOrigin } from "./addressFindings.ts"
import {
  certificateFindings,
  type Checked,
  failedHandshake,
  peerCertificateFindings
} from "./certificateFindings.ts"
import { type ClusterView, unwellOf } from "./clusterView.ts"
import { type EngineVerdict, listed, namesOf, raftReading } from "./raftReading.ts"

const dataUnread: Checked = {
  findings: [],
  unchecked: [
    { what: "whether the members' data is undamaged and equal", needs: "coterie check, which reads it" }
  ]
}

/** Adds the findings about certificates and data to an engine's verdict. */
export const judgeSurvey = (
  group: string,
  { survey, view }: { readonly survey: RaftSurvey<NodeState>; readonly view: ClusterView<NodeState> },
  verdict: EngineVerdict,
  read: Checked = dataUnread
): EngineReading => {
  const { engine } = verdict
  const { announcedSilence, atMillis: now = 0, handshakes, ownChain = [], peerChains } = survey
  const data = {
    ...read,
    findings: read.findings.filter(({ code }) => !verdict.findings.some((known) => known.code === code))
  }
  const certificates = view.running.flatMap(({ name, origin }): ReadonlyArray<Checked> => {
    const outcome = handshakes?.get(origin) ?? []
    return "cause" in outcome
      ? [failedHandshake(engine, name, outcome)]
      : [{ findings: certificateFindings(outcome, { engine, member: name }, now), unchecked: [] }]
  })
  const secure = view.members.flatMap((member) => {
    const chain = peerChains?.get(member.peerOrigin ?? "")
    return chain === undefined
      ? []
      : [{ ...member, chain, mustFitHost: engine === "etcd" && unwellOf(view).includes(member) }]
  })
  const unread = namesOf(secure.filter(({ chain }) => chain.length === 0))
  const self = view.running.find(({ origin }) => origin === view.local)
  const announced =
    self !== undefined &&
    announcedSilence !== undefined &&
    ["refused", "nameNotFound", "certificate"].includes(announcedSilence.cause)
      ? [
          {
            ...wrongOrigin(self.name, announcedBy(view, self.id) ?? "", announcedSilence),
            code: `${engine}.wrongAddress`
          }
        ]
      : []
  return raftReading(group, view, {
    ...verdict,
    findings: [
      ...peerCertificateFindings(engine, secure, now),
      ...verdict.findings,
      ...data.findings,
      ...certificateFindings(ownChain, { engine }, now),
      ...certificates.flatMap((one) => one.findings),
      ...announced
    ],
    unchecked: [
      ...[data, verdict, ...certificates].flatMap((one) => one.unchecked),
      ...(unread.length === 0
        ? []
        : [
            {
              what: `the expiry of the peer certificate of ${listed(unread)}`,
              needs: "a TLS connection to the peer port"
            }
          ]),
      ...(secure.length === 0
        ? []
        : [
            {
              what: "whether the members accept the CA and the names in each other's peer certificates",
              needs: "their logs"
            }
          ])
    ]
  })
}
