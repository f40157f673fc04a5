/** The rules about what only `check` reads: hashes and command lines. */
import { assert, describe, it } from "@effect/vitest"

import { etcdFacts } from "../../../../src/engines/etcd/core/EtcdFacts.ts"
import { flagsOf, portsToAsk } from "../../../../src/engines/etcd/core/flags.ts"
import type { EtcdPeerPort, EtcdState } from "../../../../src/engines/etcd/EtcdSurvey.ts"
import type { Changes } from "../../../support/inspections.ts"
import { present } from "../../../support/present.ts"
import { everywhere, readEtcd, recordedEtcd } from "../../../support/recordedEtcd.ts"

const merged = (more: Partial<EtcdState>) => (state: EtcdState) => ({ ...state, ...more })
const noData = { hashes: new Map(), flags: new Map(), ports: new Map(), brokenGateways: [] }

describe.for(["etcd-3.4", "etcd-3.7"])("on recorded answers of %s", (version) => {
  const { members, n1, n2, n3, surveyWith } = recordedEtcd(version)
  const alone = (state: EtcdState) => ({
    ...state,
    leader: state.id,
    members: members.filter(({ id }) => id === state.id)
  })

  const compare = (compacted: string) => {
    const hashes = new Map(
      [n1, n2, n3].map((id) => [id, id === n3 ? { value: "b", compacted } : { value: "a", compacted: "1" }])
    )
    return readEtcd({ ...surveyWith({}), data: { ...noData, hashes } })
  }

  it("compares only hashes since the same compaction", () => {
    assert.deepStrictEqual(compare("1").findings[0]?.members, ["n3"])
    assert.isEmpty(compare("2").findings)
    assert.include(compare("2").unchecked[0]?.what, "the keys of n3")
  })

  const initial = `--initial-cluster=${members.map(({ name, peerOrigin }) => `${name}=${peerOrigin}`).join()}`
  const [own = "", second = "", third = ""] = members.map(({ peerOrigin }) => peerOrigin)
  const fresh = "http://10.0.0.9:2380"
  const lone: Changes<EtcdState> = { n1: alone, n2: "refused", n3: "refused" }
  const pair: Changes<EtcdState> = { ...everywhere(merged({ members: members.slice(0, 2) })), n3: "refused" }
  const listing = (some: typeof members): EtcdPeerPort => ({ state: "answers", members: some })
  const twin = listing([{ ...present(members[0]), name: "n2" }])
  const stranger = listing([{ ...present(members[2]), id: "abc", name: "other" }])

  it.for<[string, Changes<EtcdState>, ReadonlyArray<string>, Record<string, EtcdPeerPort>, ReadonlyArray<string>]>([
    ["flags that fit", {}, [initial, "--initial-advertise-peer-urls", own], {}, []],
    ["a stray", lone, [initial], { [second]: listing(members) }, ["etcd.split problem"]],
    [
      "a stray beside ports that refuse our certificate",
      lone,
      [initial],
      { [second]: { state: "answers" } },
      ["etcd.split problem"]
    ],
    ["nodes that were restored alone, with one id", lone, [initial], { [second]: twin }, ["etcd.split problem"]],
    ["a cluster that was shrunk to one", lone, [initial], {}, ["etcd.removed note"]],
    [
      "a removed member that runs alone",
      pair,
      [initial],
      { [third]: listing(members.slice(2)) },
      ["etcd.split problem"]
    ],
    ["a stranger at a removed member's address", pair, [initial], { [third]: stranger }, ["etcd.removed problem"]],
    ["a member that was replaced", {}, [initial.replace(`n3=${third}`, `old=${fresh}`)], {}, []],
    [
      "a new address",
      lone,
      ["--initial-advertise-peer-urls", fresh],
      { [fresh]: listing([]) },
      ["etcd.peerPortClosed problem"]
    ],
    [
      "a second name for its address",
      lone,
      ["--initial-advertise-peer-urls", fresh],
      { [fresh]: listing([]), [own]: listing([]) },
      []
    ],
    ["a forced start that has members again", {}, ["--force-new-cluster"], {}, ["etcd.forcedCluster problem"]],
    [
      "a forced start that has dropped members",
      lone,
      [initial, "--force-new-cluster"],
      {},
      ["etcd.removed note", "etcd.forcedCluster problem"]
    ],
    ["a flag that is off", {}, ["--force-new-cluster=false"], {}, []]
  ])("the command line shows %s", ([, changes, words, ports, expected]) => {
    const survey = surveyWith(changes)
    const flags = new Map([[n1, flagsOf(words)]])
    const asked = portsToAsk(etcdFacts(survey), flags).flatMap((origin) =>
      origin in ports ? [[origin, ports[origin]] as const] : []
    )
    const { findings } = readEtcd({ ...survey, data: { ...noData, flags, ports: new Map(asked) } })
    assert.sameMembers(
      findings.map(({ code, level }) => `${code} ${level}`),
      expected
    )
  })

  it.each([
    ["a flag that one member lacks", ["--name=n3"], ["--max-txn-ops is unset at n3, but 512 at n1 and n2"]],
    ["nothing for a member that may have its settings in a file", ["--config-file=etcd.yaml"], []],
    ["nothing for the command line of another member, as through a load balancer", ["--name=n2"], []]
  ])("comparing the command lines shows %s", (_, words, summaries) => {
    const flags = new Map([n1, n2].map((id) => [id, flagsOf(["--max-txn-ops", "512"])])).set(n3, flagsOf(words))
    const { findings } = readEtcd({ ...surveyWith({}), data: { ...noData, flags } })
    assert.deepStrictEqual(
      findings.map(({ summary }) => summary),
      summaries
    )
  })

  it("keeps no secret of a command line", () =>
    assert.deepStrictEqual(flagsOf(["--auth-token=jwt,priv-key=/k", "--discovery-password", "p"]), {
      "auth-token": "jwt"
    }))
})
