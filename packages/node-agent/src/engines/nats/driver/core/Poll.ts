/** One round of responses from the cluster (a `Poll`), plus the results of probing the configured ports. */
import type { Contact, NatsPoll, PortSearch } from "../NatsSurvey.ts"
import { clientAddressBeside } from "./addresses.ts"

/** The name behind a peer id, found with the help of known names; otherwise the id. */
export type NameOfPeer = (id: string, names: Iterable<string>) => string

/** A route port at which a server answers. */
export interface RoutePort {
  /** Of its server; the port's address if that is not known. */
  readonly name: string
  /** Empty without TLS. */
  readonly chain: PortSearch["routes"][number]["chain"]
}

/** Without a search, its lists of routes are empty. */
export interface Poll extends NatsPoll {
  readonly nameOfPeer: NameOfPeer
  /** The configured route addresses at which no server answers. */
  readonly deadRoutes: ReadonlyArray<Contact>
  /** Those at which a server does answer. */
  readonly routePorts: ReadonlyArray<RoutePort>
  /** Those that showed neither a greeting nor a certificate, though nothing says that they are dead. */
  readonly unreadRoutes: ReadonlyArray<string>
}

/** How long a port has to respond. One that times out sooner may only be slow. */
export const searchMillis = 1000

/** Adds the routes that are dead, and those of the `missing` servers that still greet clients beside a route. */
export const withSearch = (
  poll: Poll,
  { clients, routes, timeoutMillis }: PortSearch,
  missing: ReadonlyArray<string>
): Poll => {
  const dead = routes.filter(({ silence }) => silence !== undefined)
  const certain = dead.filter(({ silence }) => silence?.cause !== "timedOut")
  const beside = (route: Contact) => {
    const address = clientAddressBeside(poll, route.address)
    return (contact: Contact) => contact.address === address
  }
  // A stranger beside the only dead route has taken the place of the only missing server.
  const stranger = certain
    .flatMap((route) => clients.filter(beside(route)))
    .find(({ info }) => info !== undefined && info.cluster !== poll.entry?.cluster)
  const [name] = missing
  if (name !== undefined && stranger !== undefined && missing.length === 1 && certain.length === 1)
    return {
      ...poll,
      contacts: [...poll.contacts, stranger],
      remembered: new Map([...poll.remembered, [name, stranger.address]])
    }
  const isMissing = ({ info }: Contact) =>
    info !== undefined && missing.some((one) => poll.nameOfPeer(one, [info.server_name]) === info.server_name)
  const answering = routes.filter(({ chain, info }) => info !== undefined || chain.length > 0)
  const nameAt = (route: Contact) =>
    (route.info ?? [...poll.contacts, ...clients].find(beside(route))?.info)?.server_name ?? route.address
  return {
    ...poll,
    contacts: [...poll.contacts, ...clients.filter(isMissing)],
    routePorts: [...new Map(answering.map((route) => [nameAt(route), route.chain]))].map(([name, chain]) => ({
      name,
      chain
    })),
    unreadRoutes: routes
      .filter((route) => !answering.includes(route) && !dead.includes(route))
      .map(({ address }) => address),
    deadRoutes: certain.length > 0 || timeoutMillis < searchMillis ? certain : dead
  }
}
