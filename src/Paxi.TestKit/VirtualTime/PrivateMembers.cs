using System.Reflection;
using Akka.Actor;
using Akka.TestKit;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// Every private member of Akka and .NET that virtual time needs. Akka's TestKit and Ask use the real clock and the
/// thread pool, and have no extension point for either. A member that is missing fails the test with its name.
/// </summary>
internal static class PrivateMembers
{
    /// <summary>The object whose properties hold a TestKit's queue, log and settings.</summary>
    public static object StateOf(TestKitBase kit) => Get(kit, "_testState");

    public static T GetProperty<T>(object owner, string name) => (T)Get(owner, $"<{name}>k__BackingField");

    public static void SetProperty(object owner, string name, object value) =>
        Field(owner, $"<{name}>k__BackingField").SetValue(owner, value);

    /// <summary>Lets the thread that completes a task run its continuations, instead of the thread pool.</summary>
    public static void ContinueInline(Task task)
    {
        var field = Field(task, "m_stateFlags");
        var flags = (int)field.GetValue(task)! & ~(int)TaskCreationOptions.RunContinuationsAsynchronously;

        // .NET does not inline a continuation while a custom scheduler is visible.
        field.SetValue(task, flags | (int)TaskCreationOptions.HideScheduler);
    }

    /// <summary>Stops the real timer of an Ask that is being sent.</summary>
    /// <param name="cancellation">The registration with which the caller's token cancels the Ask.</param>
    /// <returns>The timeout of the Ask, or null if the timer has already fired.</returns>
    public static TimeSpan? StopTimer(Task ask, out CancellationTokenRegistration cancellation)
    {
        cancellation = default;

        // The only continuation so far is Ask's own cleanup, whose closure holds the local variables of Ask.
        var continuation = Get(ask, "m_continuationObject");
        if (ask.IsCompleted)
        {
            return null;
        }

        var locals = ((Delegate)Get(Get(continuation, "m_task"), "m_action")).Target!;
        (Field(locals, "timeoutCancellation").GetValue(locals) as CancellationTokenSource)?.Dispose();
        cancellation = Field(locals, "ctr2").GetValue(locals) as CancellationTokenRegistration? ?? default;
        return ask.IsCompleted ? null : (TimeSpan)Get(locals, "timeout");
    }

    public static NotSupportedException Missing(string what) => new(
        $"ClusterSpec cannot find {what} in Akka.NET {typeof(ActorSystem).Assembly.GetName().Version} on .NET "
        + $"{Environment.Version}; use Akka.NET 1.5.75 on .NET 10, or a newer Paxi.TestKit");

    private static object Get(object owner, string name) => Field(owner, name).GetValue(owner) ?? throw Missing(name);

    private static FieldInfo Field(object owner, string name)
    {
        for (var type = owner.GetType(); type is not null; type = type.BaseType)
        {
            if (type.GetField(name, BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic) is { } field)
            {
                return field;
            }
        }

        throw Missing($"{owner.GetType().Name}.{name}");
    }
}
