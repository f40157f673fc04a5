/** What a reading of NATS does not show. */
import type { Unchecked } from "../../../EngineReading.ts"
import type { NatsFacts } from "./facts.ts"
import { inTouch } from "./routes.ts"
import { isRunning, unnamedContacts } from "./servers.ts"
import { namesOf } from "./words.ts"

const neverChecked: ReadonlyArray<Unchecked> = [
  {
    what: "whether each server's store_dir still exists: a server that has lost it looks healthy, but cannot vote",
    needs: "a look at each server's disk or log"
  },
  {
    what: "whether the stored messages are undamaged and complete, and messages and consumers equal in all copies",
    needs: "reading every message from each copy"
  },
  {
    what: "whether the servers have the same users, encryption key and login for routes, which NATS does not report",
    needs: "a comparison of their configuration files"
  },
  {
    what: "whether your own requests succeed: their logins, rights, subjects and sizes, consumers' deliveries, and placing or scaling a stream",
    needs: "their own errors"
  },
  {
    what: "free disk space and memory, slow requests, repeated elections and drifting clocks",
    needs: "monitoring over time"
  }
].map(({ needs, what }) => ({ what, needs, isLimit: true }))

/** What this look failed to read, and then what no look reads. */
export const uncheckedOf = (facts: NatsFacts): ReadonlyArray<Unchecked> =>
  facts.entry === undefined
    ? []
    : [
        ...ofSystem(facts),
        ...(facts.isCore ? [] : ofAccount(facts)),
        ...ofNetwork(facts),
        ...neverChecked
      ].filter((one) => one !== false)

type Candidates = ReadonlyArray<Unchecked | false>

const ofSystem = ({ streams, system }: NatsFacts): Candidates =>
  system === undefined
    ? [
        {
          what: `the servers' storage, health and settings, other accounts, and ${"found" in streams ? "dead servers without this account's streams" : "which servers are missing"}`,
          needs: "the system account, with $SYS.REQ.SERVER.PING.{JSZ,VARZ,HEALTHZ}"
        }
      ]
    : [
        system.servers.length === 0 && {
          what: "the servers' settings, connections and certificates",
          needs: "$SYS.REQ.SERVER.PING.VARZ"
        },
        system.health.length === 0 && {
          what: "the servers' own health checks",
          needs: "$SYS.REQ.SERVER.PING.HEALTHZ"
        }
      ]

const ofAccount = ({ consumers, limits, streams, system }: NatsFacts): Candidates => [
  "failure" in streams && {
    what: system === undefined ? "the streams" : "streams whose servers are all down or cut off",
    needs: streams.failure === "forbidden" ? "$JS.API.{STREAM,CONSUMER}.LIST" : "an answer from JetStream"
  },
  [...consumers.values()].some((listing) => "failure" in listing && listing.failure === "forbidden") && {
    what: "the consumers",
    needs: "$JS.API.CONSUMER.LIST.*"
  },
  "found" in streams && limits === undefined && { what: "the account's limits", needs: "$JS.API.INFO" }
]

const ofNetwork = (facts: NatsFacts): Candidates => {
  const { contacts, entry, heardBy, members, unreadRoutes } = facts
  const isForwarded = members.some(({ isOutOfReach }) => isOutOfReach === true)
  const unreached = isForwarded ? [] : unnamedContacts(facts, members).map(({ address }) => address)
  const running = members.filter(isRunning).length
  const reached = new Set(contacts.flatMap(({ info, silence }) => (silence ? [] : (info?.server_id ?? []))))
  return [
    // With two servers, a dead route ends the quorum, which shows by itself.
    running > 2 &&
      ((heardBy?.size ?? 0) < running || inTouch(facts).length < running - 1) && {
        what: "whether every route still carries messages",
        needs: reached.size < running ? "a connection to each server" : "$SYS.REQ.ACCOUNT.PING.STATZ",
        // After a reload, servers miss the roll call whatever the rights.
        ...(heardBy?.size === running && { isLimit: true })
      },
    unreadRoutes.length > 0 && {
      what: `the routes' certificates at ${namesOf(unreadRoutes)}`,
      needs: "a connection to these ports"
    },
    entry !== undefined &&
      entry.cluster === undefined && {
        what: `whether ${entry.server_name}, which has no cluster block, is missing from a cluster`,
        needs: "a check at one of that cluster's servers",
        isLimit: true
      },
    unreached.length > 0 && {
      what: `whether clients can connect at ${namesOf(unreached)}`,
      needs: "a network from which these advertised addresses answer"
    }
  ]
}
