/** A replica is identified by its group and its name. */

export interface Named {
  readonly group: string
  readonly name: string
}

export const keyOf = ({ group, name }: Named): string => `${group} ${name}`

export const isSame = (one: Named) => (other: Named) => one.group === other.group && one.name === other.name

export const without = <A extends Named>(all: ReadonlyArray<A>, one: Named) =>
  all.filter((other) => !isSame(one)(other))
