using System.Collections.Concurrent;
using System.Diagnostics;

namespace Paxi.Actors.Tests.Hosting;

/// <summary>Records the spans of one trace in the order in which they end.</summary>
internal static class TraceRecorder
{
    public static ActivityListener Start(
        Activity request, ConcurrentQueue<Activity> spans, ActivitySamplingResult sampling, params string[] sources)
    {
        var listener = new ActivityListener
        {
            ShouldListenTo = source => sources.Contains(source.Name),
            Sample = (ref ActivityCreationOptions<ActivityContext> span) =>
                span.TraceId == request.TraceId ? sampling : ActivitySamplingResult.None,
            ActivityStopped = span =>
            {
                // A listener also receives the spans that the listener of a parallel test has sampled.
                if (span.TraceId == request.TraceId)
                {
                    spans.Enqueue(span);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }
}
