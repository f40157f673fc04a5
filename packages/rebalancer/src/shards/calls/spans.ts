/** How the trace of a caller goes on in the process that handles its call, stream or read. */
import { Context, Tracer } from "effect"

import { showKey } from "../core/showKey.ts"
import type { ShardCallOptions } from "../model/ShardsService.ts"

/** The caller's span, as far as it travels. */
export type CallerSpan = Pick<Tracer.AnySpan, "traceId" | "spanId" | "sampled">

/** No option of a user can have this key. */
export const spanName = Symbol("spanName")

/** The options of a call that names its own span, or has none. */
export interface NamedCall extends ShardCallOptions {
  readonly [spanName]?: string | false
}

/** A tracer of ours around another. */
export interface WrappingTracer extends Tracer.Tracer {
  /** Whether it stands in for Effect's own tracer. */
  readonly wrapsDefault?: boolean
}

/** Whether the context has a tracer of the user's. Effect's own tracer exports nothing. */
export const hasTracer = (context: Context.Context<never>): boolean => {
  const tracer: WrappingTracer | undefined = Context.getOrUndefined(context, Tracer.Tracer)
  return tracer !== undefined && tracer.wrapsDefault !== true
}

/** Whether anything could see a span that began in this context. A span costs about as much as a small call. */
export const isTraced = (context: Context.Context<never>): boolean =>
  Context.getOrUndefined(context, Tracer.ParentSpan) !== undefined || hasTracer(context)

/** The span, or its nearest ancestor that allows propagation. */
export const propagated = (span: Tracer.AnySpan | undefined): CallerSpan | undefined => {
  if (span === undefined || !Context.get(span.annotations, Tracer.DisablePropagation)) return span
  return span._tag === "Span" && span.parent._tag === "Some" ? propagated(span.parent.value) : undefined
}

/** The span that a request from this context names as its parent. */
export const callerSpanOf = (context: Context.Context<never>): CallerSpan | undefined =>
  propagated(Context.getOrUndefined(context, Tracer.ParentSpan))

interface Place {
  readonly shard: number
  readonly key: string
}

export const spanAttributes = ({ key, shard }: Place) => ({ "coterie.shard": shard, "coterie.key": showKey(key) })

/** The options of a handler's span. Without a caller's span it starts a trace, rather than join that of the start-up. */
export const handlerSpanOptions = ({
  span: caller,
  ...place
}: Place & { readonly span?: CallerSpan | undefined }): Tracer.SpanOptions => ({
  kind: "server",
  attributes: spanAttributes(place),
  captureStackTrace: false,
  parent: caller && Tracer.externalSpan({ traceId: caller.traceId, spanId: caller.spanId, sampled: caller.sampled }),
  root: caller === undefined
})
