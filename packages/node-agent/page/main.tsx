/** The agent's page: its views, and what it shows instead of them while it may not or cannot read. */
import { signal } from "@preact/signals"
import { type ComponentType, render } from "preact"
import { useRef } from "preact/hooks"

import { followEvents } from "./cluster/followEvents.ts"
import { type Status, useShards, useStatus, useSteering } from "./cluster/readings.ts"
import { Badge, Card, Empty, type Failure, Frame, Guarded, Icon, Note, sentence, token } from "./kit.ts"
import { pause, resume } from "./steering/changes.tsx"
import { Confirm, Propose, proposed, Toast, whyReadOnly } from "./steering/Confirm.tsx"
import { isSigningIn, keepToken, SignIn } from "./steering/SignIn.tsx"
import { Load } from "./views/Load.tsx"
import { Network } from "./views/Network.tsx"
import { Operations } from "./views/Operations.tsx"
import { Overview } from "./views/Overview.tsx"
import { isShowroom, Showroom } from "./views/Showroom.tsx"
import { Timeline } from "./views/Timeline.tsx"

import "./style.css"

interface View {
  readonly name: string
  readonly Content: ComponentType<{ readonly status: Status }>
  /** Whether this deployment has anything for it. */
  readonly isThere?: boolean
  /** How many things are going on there. */
  readonly count?: number
}

const useViews = (status: Status | undefined): ReadonlyArray<View> => {
  const hasShards = (useShards().data?.spaces.length ?? 0) > 0
  const isSteered = useSteering().data !== undefined
  if (status === undefined) return []
  const { backend, decided, decommission, locality, membership, valkey } = status
  const underWay = new Set([decided?.drained ?? [], decommission?.leaving ?? []].flat()).size
  const views: ReadonlyArray<View> = [
    { name: "Overview", Content: Overview },
    { name: "Network", Content: Network, isThere: locality !== undefined || membership.mode === "swim" },
    { name: "Load", Content: Load, isThere: hasShards || (backend ?? valkey) !== undefined },
    { name: "Timeline", Content: Timeline },
    { name: "Operations", Content: Operations, isThere: isSteered || valkey !== undefined, count: underWay }
  ]
  const hash = currentHash.value
  return views.filter((view) => view.isThere !== false || hashOf(view) === hash)
}

const hashOf = ({ name }: View): string => `#${name.toLowerCase()}`

const currentHash = signal(location.hash)
addEventListener("hashchange", () => (currentHash.value = location.hash))

const Page = () => {
  const reading = useStatus()
  const { data: status, failure } = reading
  const views = useViews(status)
  const current = views.find((view) => hashOf(view) === currentHash.value) ?? views[0]
  return (
    <Frame
      subject={status?.cluster}
      server={status === undefined ? "The agent" : `The agent on ${status.node}`}
      pulse={reading}
      alarm={status?.status === "ok" ? undefined : status?.status}
      navigation={<Navigation views={views} current={current} />}
      tools={status !== undefined && <Tools status={status} />}
    >
      {status !== undefined && <Upgraded version={status.version} />}
      {status === undefined || current === undefined ? (
        <Closed failure={failure} />
      ) : (
        <Guarded key={current.name}>
          <current.Content status={status} />
        </Guarded>
      )}
      {isShowroom && status === undefined && <Showroom />}
    </Frame>
  )
}

const Navigation = ({
  current,
  views
}: {
  readonly views: ReadonlyArray<View>
  readonly current: View | undefined
}) => (
  <nav aria-label="Views">
    {views.map((view) => (
      <a key={view.name} href={hashOf(view)} aria-current={view === current ? "page" : undefined}>
        {view.name}
        {(view.count ?? 0) > 0 && <Badge tone="info">{view.count}</Badge>}
      </a>
    ))}
  </nav>
)

const Tools = ({ status }: { readonly status: Status }) => {
  const isPaused = status.decided?.pausedUntil !== undefined
  return (
    <>
      {useSteering().data !== undefined && (
        <Propose change={isPaused ? resume : pause}>{isPaused ? "Resume moves" : "Pause moves"}</Propose>
      )}
      {whyReadOnly() !== undefined && <Badge tone="idle">read-only</Badge>}
      {token.value === "" ? (
        whyReadOnly() !== undefined && <button onClick={() => (isSigningIn.value = true)}>Sign in</button>
      ) : (
        <button onClick={() => keepToken("")}>Sign out</button>
      )}
    </>
  )
}

/** The page does not reload by itself: its user may be in the middle of a change. */
const Upgraded = ({ version }: { readonly version: string }) =>
  useRef(version).current === version ? null : (
    <div class="banner info" role="status">
      <Icon tone="info" />
      <p>The agent now runs version {version}. Reload to get its web UI.</p>
      <button onClick={() => location.reload()}>Reload</button>
    </div>
  )

/** Instead of the views, while there is no status. */
const Closed = ({ failure }: { readonly failure: Failure | undefined }) => {
  if (failure === undefined) return <Empty>Loading…</Empty>
  // The frame's banner says that the agent does not answer.
  if ([0, 500].includes(failure.status)) return null
  const hasToken = token.value !== ""
  const wantsToken = failure.status === 401 || hasToken
  const unauthorized = hasToken ? "Your token is no longer accepted" : "This agent needs a token"
  return (
    <Card title={failure.status === 401 ? unauthorized : "The agent refused"}>
      <Note tone="info">{sentence(failure.message)}</Note>
      {wantsToken && (
        <p class="foot">
          <button class="primary" onClick={() => (isSigningIn.value = true)}>
            Sign in
          </button>{" "}
          {hasToken && <button onClick={() => keepToken("")}>Sign out</button>}
        </p>
      )}
    </Card>
  )
}

/** Beside the page, so that no update of a view closes a dialog. */
const Dialogs = () => (
  <>
    {proposed.value !== undefined && <Confirm key={proposed.value.title} change={proposed.value} />}
    {isSigningIn.value && <SignIn />}
    <Toast />
  </>
)

document.body.replaceChildren()
render(
  <>
    <Page />
    <Dialogs />
  </>,
  document.body
)
followEvents()
