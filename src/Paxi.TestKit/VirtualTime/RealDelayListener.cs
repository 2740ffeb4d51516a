using System.Diagnostics;
using System.Diagnostics.Tracing;
using Paxi.TestKit.World;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// Fails a test as soon as it or one of its actors calls <c>Task.Delay</c>. Otherwise that would be noticed only if the
/// delay ended before the test. .NET reports each new timer as an event, on the thread that sets it.
/// </summary>
internal sealed class RealDelayListener : EventListener
{
    private const EventKeywords ThreadTransfer = (EventKeywords)0x10;

    private static readonly Lazy<RealDelayListener> s_instance = new(static () => new RealDelayListener());

    public static void Start() => _ = s_instance.Value;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "System.Diagnostics.Eventing.FrameworkEventSource")
        {
            EnableEvents(eventSource, EventLevel.Informational, ThreadTransfer);
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (TestContext.OfThisTest is not { IsOwnThread: true } context)
        {
            return;
        }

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
