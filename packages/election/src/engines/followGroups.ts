/** The groups of a driver: those of its options, then those that `localGroups` of its hooks names at the moment. */
import type { EngineHooks } from "./EngineHttp.ts"
import type { EngineTls } from "./optionFields.ts"

interface Group<Auth> {
  readonly name: string
  readonly url: string
  readonly auth?: Auth
  readonly tls?: EngineTls
}

/** Returns the current groups by name, each as `open` made it. A group is opened again only when its URL changes. */
export const followGroups = <Auth, A>(
  configured: ReadonlyArray<Group<Auth>>,
  { localGroups }: EngineHooks,
  open: (group: Group<Auth>) => A
): (() => ReadonlyMap<string, A>) => {
  const fixed = new Map(configured.map((group) => [group.name, open(group)]))
  let found = new Map<string, { readonly url: string; readonly value: A }>()
  let all = fixed
  let last: unknown
  return () => {
    const groups = localGroups?.()
    if (groups === last || groups === undefined) return all
    last = groups
    found = new Map(
      groups.map(({ name, url }) => {
        const known = found.get(name)
        return [name, known?.url === url ? known : { url, value: open({ name, url }) }]
      })
    )
    all = new Map([...[...found].map(([name, { value }]) => [name, value] as const), ...fixed])
    return all
  }
}
