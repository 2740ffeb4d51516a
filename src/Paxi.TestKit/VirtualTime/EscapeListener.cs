using System.Diagnostics;
using System.Diagnostics.Tracing;
using Paxi.TestKit.World;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// Fails a test as soon as work leaves for <c>Task.Delay</c> or the thread pool. Otherwise that would be noticed only
/// if the work came back before the test ended. .NET reports both as events, on the thread that causes them.
/// </summary>
internal sealed class EscapeListener : EventListener
{
    private const EventKeywords ThreadTransfer = (EventKeywords)0x10;

    private static readonly Lazy<EscapeListener> s_instance = new(static () =>
    {
        var listener = new EscapeListener();

        // The thread pool looks for listeners only when one of its threads wakes up, or has worked for a while.
        while (listener._source?.IsEnabled() == true && !listener._seesThreadPool)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static _ => { }, null);
            Thread.Sleep(1);
        }

        return listener;
    });

    private volatile bool _seesThreadPool;
    private EventSource? _source;

    public static void Start() => _ = s_instance.Value;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "System.Diagnostics.Eventing.FrameworkEventSource")
        {
            _source = eventSource;
            EnableEvents(eventSource, EventLevel.Verbose, ThreadTransfer);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        var isPoolWork = eventData.EventName == "ThreadPoolEnqueueWork";
        if (isPoolWork)
        {
            _seesThreadPool = true;
        }

        if (TestContext.OfThisTest is not { IsOwnThread: true } context)
        {
            return;
        }

        if (!isPoolWork)
        {
            FailIfDelay(context);
        }
        else if (context.World.IsRunning)
        {
            context.Waits.Fail(new EscapedWorkException(
                "work left the simulation for the thread pool, which no seed can repeat. Instead of Task.Run, use a "
                + "message. In the test and in ReceiveAsync, use a plain await instead of ContinueWith, PipeTo or "
                + $"ConfigureAwait(false).\n{Environment.StackTrace}"));
        }
    }

    private static void FailIfDelay(TestContext context)
    {
        var caller = new StackTrace().GetFrames()
            .Select(static frame => frame.GetMethod())
            .Select(static method => $"{method?.DeclaringType}.{method?.Name}".Replace('+', '.'))
            .SkipWhile(static name => !IsDelay(name))
            .FirstOrDefault(static name => !IsDelay(name));

        // xunit enforces the timeout of a test with a delay.
        if (caller is null || caller.StartsWith("Xunit.", StringComparison.Ordinal))
        {
            return;
        }

        // RealClockMethods refuses these, and knows their replacements.
        if (caller.StartsWith("Akka.TestKit.TestKitBase.", StringComparison.Ordinal))
        {
            return;
        }

        context.Waits.Fail(new EscapedWorkException(
            $"{caller} calls Task.Delay, which uses the real clock. In an actor, use a timer or "
            + "FutureTimeoutSupport.After. In the test, use ExpectNoMsg, World.Advance or the timeout of Ask."));
    }

    private static bool IsDelay(string method) =>
        method.StartsWith("System.Threading.Tasks.Task.Delay", StringComparison.Ordinal);
}
