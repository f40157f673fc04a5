import { driverIdOf } from "@coterie/election/rules"

import type { View } from "./RestartRequest.ts"

/** A replica's name does not tell whose it is, so on a platform its group follows, as in "n1.3fa2c01b (acme)". */
export const withTenants = ({ nodes, reading }: View, names: ReadonlyArray<string>): ReadonlyArray<string> => {
  const hosted = new Set(nodes.flatMap(({ name, platformNode }) => (platformNode === undefined ? [] : name)))
  const tenants = new Map(
    reading.groups.flatMap((group) => group.copies.map(({ member }) => [member, driverIdOf(group)] as const))
  )
  return names.map((name) => (hosted.has(name) && tenants.has(name) ? `${name} (${tenants.get(name)})` : name))
}
