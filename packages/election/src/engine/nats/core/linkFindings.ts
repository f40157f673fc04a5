/** Connections that are missing between servers. NATS forwards a message over one route only, so each server needs a route to every other. */
import type { EngineMember, Finding } from "../../../EngineReading.ts"
import type { NatsSurvey } from "./NatsSurvey.ts"

/** The findings about routes, leaf nodes and dropped connections. */
export const linkFindings = (
  survey: NatsSurvey,
  members: ReadonlyArray<EngineMember>
): ReadonlyArray<Finding> => {
  const named = missingRoutes(survey)
  return [
    ...(named.length > 0 ? named : tooFewRoutes(survey)),
    ...isolation(survey, members),
    ...leafNodes(survey),
    ...slowConsumers(survey)
  ]
}

const noRoute = (members: ReadonlyArray<string>, summary: string): Finding => ({
  code: "nats.noRoute",
  impairs: "link",
  level: "problem",
  members,
  summary: `${summary}, so messages do not pass between them`,
  remedy:
    "check the network between them, and cluster.routes, cluster.advertise and the routes' login and certificates"
})

/** A server advertises the client addresses of exactly those servers that it has a route to. */
const missingRoutes = ({ contacts, entry }: NatsSurvey): ReadonlyArray<Finding> => {
  const running = contacts.flatMap(({ address, info, silence }) =>
    info === undefined || silence !== undefined || info.cluster !== entry?.cluster
      ? []
      : [{ address, name: info.server_name, advertised: info.connect_urls ?? [] }]
  )
  const known = running.filter(({ address, advertised }) => advertised.includes(address))
  const lacking = new Map(
    known.map(({ advertised, name }) => {
      const others = known.filter((other) => !advertised.includes(other.address)).map((other) => other.name)
      return [name, [...new Set(others)].toSorted()] as const
    })
  )
  // Each missing route has two ends. The end that lacks more routes is the one to look at.
  const countOf = (name: string) => lacking.get(name)?.length ?? 0
  return [...lacking].flatMap(([name, others]) => {
    const equals = others.filter((other) => countOf(other) === others.length)
    const isWorst = others.length > 0 && others.every((other) => countOf(other) <= others.length)
    return isWorst && equals.every((other) => name < other)
      ? [noRoute([name, ...equals], `${name} has no route to ${others.join(", ")}`)]
      : []
  })
}

/** Where the servers advertise nothing. */
const tooFewRoutes = ({ system }: NatsSurvey): ReadonlyArray<Finding> => {
  const all = system?.servers ?? []
  const names = all
    .filter(
      ({ data, server }) =>
        (data.remotes ?? Infinity) < all.filter((other) => other.server.cluster === server.cluster).length - 1
    )
    .map(({ server }) => server.name)
    .toSorted()
  return names.length === 0
    ? []
    : [noRoute(names, `routes to other servers are missing at ${names.join(", ")}`)]
}

/** One server cannot tell whether the others are down or it is cut off itself, unless their addresses are known and can be tried. */
const isolation = (
  { entry, streams }: NatsSurvey,
  members: ReadonlyArray<EngineMember>
): ReadonlyArray<Finding> => {
  const others = members.filter(({ name }) => name !== entry?.server_name)
  const isAlone =
    entry?.cluster !== undefined &&
    (entry.connect_urls ?? []).length <= 1 &&
    others.every(({ silence }) => silence?.cause === "unknown")
  if (!isAlone || !("failure" in streams) || streams.failure !== "noMetaLeader") return []
  return [
    {
      code: "nats.isolated",
      impairs: "view",
      level: "outage",
      members: [entry.server_name, ...others.map(({ name }) => name)],
      cause: "unknown",
      summary: `${entry.server_name} shows no route to any other server, so this is only its own view`,
      remedy: `check at another server's address; if the others run, compare cluster.name, cluster.routes and the routes' login and certificates with those of ${entry.server_name}, and check the network`
    }
  ]
}

const leafNodes = ({ system }: NatsSurvey): ReadonlyArray<Finding> =>
  (system?.servers ?? [])
    .filter(({ data }) => (data.leafnodes ?? Infinity) < (data.leaf?.remotes ?? []).length)
    .map(({ server: { name } }) => ({
      code: "nats.leafDown",
      level: "problem",
      members: [name],
      summary: `${name} is not connected to all of its leaf node remotes`,
      remedy: "its log says why"
    }))

const slowConsumers = ({ system }: NatsSurvey): ReadonlyArray<Finding> =>
  (system?.servers ?? [])
    .filter(({ data }) => (data.slow_consumers ?? 0) > 0)
    .map(({ server: { name } }) => ({
      code: "nats.slowConsumers",
      level: "note",
      members: [name],
      summary: `since it started, ${name} has had slow consumers, which lose messages`,
      remedy: "its log names the connections"
    }))
