/** Connections that are missing between servers. */
import { rule, type Rule } from "@coterie/election/rules"

import type { NatsFacts } from "../facts.ts"
import type { Isolation } from "../routes.ts"
import { namesOf } from "../words.ts"

const noRoute = rule({
  code: "nats.noRoute",
  level: "problem",
  impairs: "link",
  explains: ["copy.cutOff", "copy.behind"],
  detect: ({ routeGaps }: NatsFacts) => routeGaps,
  summary: ({ areOpen, members, others }) => {
    if (areOpen === true)
      return `${members[0]} does not reach ${namesOf(others)}, or only after seconds, though their routes are open`
    return others.length === 0
      ? `routes to other servers are missing at ${namesOf(members)}, so messages do not pass between them`
      : `${members[0]} has no route to ${namesOf(others)}, so messages do not pass between them`
  },
  // A route that is open has passed its login and its handshake.
  remedy: ({ areOpen }) =>
    areOpen === true
      ? "check the network between them for congestion, packet loss, a firewall and a wrong MTU"
      : "check the network between them, and cluster.routes, cluster.advertise and the routes' credentials and certificates",
  page: {
    meaning:
      "Two servers run, but have no route that carries messages. NATS forwards a message over one route only, so each server needs a route to every other.",
    seen: "A server advertises only the servers that it has a route to, and `VARZ` counts them. A route that drops its packets stays listed for a minute or more, so Coterie also sends `$SYS.REQ.ACCOUNT.PING.STATZ` by way of each server, in clusters of up to 32.",
    remedy:
      "Check the network between them. If the route is not even open, also check `cluster.routes`, `cluster.advertise`, and the routes' credentials and certificates."
  }
})

/** A server on the other side, and its cluster's name if that is another one. */
const otherSideOf = ({ far }: Isolation, { contacts, entry }: NatsFacts) => {
  const other = contacts.find(({ info }) => info !== undefined && info.server_name === far.toSorted()[0])
  const cluster = other?.info?.cluster
  return {
    address: other?.address,
    otherName: cluster === entry?.cluster ? undefined : (cluster ?? "not set")
  }
}

const isolated = rule({
  code: "nats.isolated",
  level: "outage",
  impairs: "view",
  explainsAll: ["nats.noMetaLeader", "nats.noList", "nats.noAnswer", "nats.noRoute", "group.noQuorum"],
  detect: ({ isolation, members }: NatsFacts) =>
    isolation === undefined
      ? []
      : [{ ...isolation, members: members.map(({ name }) => name), cause: "unknown" as const }],
  summary: ({ areOpen, far, near }) => {
    if (far.length === 0)
      return `${namesOf(near)} has no meta leader and no route to any other server, so this is only its own view`
    return areOpen === true
      ? `${namesOf(far)} run, but their reports do not reach ${namesOf(near)}, so this is only that side's view`
      : `there is no meta leader at ${namesOf(near)}, and no route from there to the running ${namesOf(far)}`
  },
  remedy: (isolation, facts) => {
    const compare = "compare the cluster blocks, and check the routes' certificates and the network"
    if (isolation.far.length === 0)
      return `if the others are down, start them; if they run, check at their address, ${compare}`
    const { address, otherName } = otherSideOf(isolation, facts)
    const fix = isolation.areOpen === true ? "check the network between the two sides" : compare
    const rename = `their cluster.name is ${otherName}, not ${facts.entry?.cluster}: give all servers the same`
    return `${otherName === undefined ? fix : rename}; for the other side's view, check ${address}`
  },
  page: {
    meaning:
      "The server that Coterie asked is cut off from the majority. It cannot tell whether the others are down or have a leader without it, so no group is judged.",
    seen: "It has no meta leader and no routes to the others, or most of the servers that run send it no reports.",
    remedy:
      "If the others are down, start them. If they run, run `check` at one of them. Then compare the `cluster` blocks, and check the routes' certificates and the network."
  }
})

const routeTls = rule({
  code: "nats.routeTls",
  level: "problem",
  explains: ["nats.noRoute", "copy.cutOff", "copy.behind"],
  detect: ({ routePorts }: NatsFacts) => {
    const secure = routePorts.filter(({ chain }) => chain.length > 0).map(({ name }) => name)
    const plain = routePorts.filter(({ chain }) => chain.length === 0).map(({ name }) => name)
    return secure.length === 0 || plain.length === 0
      ? []
      : [{ members: (secure.length < plain.length ? secure : plain).toSorted(), secure, plain }]
  },
  summary: ({ plain, secure }) =>
    `routes use TLS at ${namesOf(secure)}, but not at ${namesOf(plain)}, so the two sides cannot connect`,
  remedy: "set cluster.tls on every server or on none, and restart those that you change",
  page: {
    meaning:
      "Only some servers use TLS on their routes. A route needs TLS at both ends or at neither, so servers cannot be switched over one at a time.",
    seen: "While a server or a route is missing, Coterie reads the greeting or the certificate at each configured route. Only the system account shows their addresses.",
    remedy: "Set `cluster.tls` on every server or on none, and restart those that you change."
  }
})

const leafDown = rule({
  code: "nats.leafDown",
  level: "problem",
  isWaivable: true,
  // Remote clients would not reach a group that it came to lead.
  impairs: "copy",
  detect: ({ system }: NatsFacts) =>
    (system?.servers ?? [])
      .filter(({ data }) => (data.leafnodes ?? Infinity) < (data.leaf?.remotes ?? []).length)
      .map(({ server }) => ({ members: [server.name] })),
  summary: ({ members }) => `${namesOf(members)} is not connected to all of its leaf node remotes`,
  remedy: "its log says why; meanwhile have it step down from the streams and consumers that it leads",
  page: {
    meaning:
      "A server has lost a leaf node remote. Clients on the other side do not reach the streams and consumers that it leads.",
    seen: "`VARZ` shows fewer leaf node connections than remotes. That needs the system account.",
    remedy: "Its log says why. Meanwhile, have it step down from the streams and consumers that it leads."
  }
})

export const linkRules: ReadonlyArray<Rule<NatsFacts>> = [isolated, routeTls, noRoute, leafDown]
