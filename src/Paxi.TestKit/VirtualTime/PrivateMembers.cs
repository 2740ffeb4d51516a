using System.Reflection;
using System.Runtime.CompilerServices;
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
        // Another thread may be completing the task.
        Interlocked.And(ref FlagsOf(task), ~(int)TaskCreationOptions.RunContinuationsAsynchronously);

        // .NET does not inline a continuation while a custom scheduler is visible.
        Interlocked.Or(ref FlagsOf(task), (int)TaskCreationOptions.HideScheduler);
    }

    /// <summary>Stops the real timer of an Ask that is being sent.</summary>
    /// <param name="cancellation">The registration with which the caller's token cancels the Ask.</param>
    /// <returns>The timeout of the Ask, or null if the timer has already fired.</returns>
    public static TimeSpan? StopTimer(Task ask, out CancellationTokenRegistration cancellation)
    {
        cancellation = default;

        object locals;
        try
        {
            // The only continuation so far is Ask's own cleanup, whose closure holds the local variables of Ask.
            locals = ((Delegate)Get(Get(Get(ask, "m_continuationObject"), "m_task"), "m_action")).Target!;
        }
        catch (NotSupportedException) when (ask.IsCompleted)
        {
            // A task drops its continuation when it ends, which a short timer can cause at any moment.
            return null;
        }

        (Field(locals, "timeoutCancellation").GetValue(locals) as CancellationTokenSource)?.Dispose();
        cancellation = Field(locals, "ctr2").GetValue(locals) as CancellationTokenRegistration? ?? default;
        return ask.IsCompleted ? null : (TimeSpan)Get(locals, "timeout");
    }

    public static NotSupportedException Missing(string what) => Unsupported($"find {what}", null);

    public static NotSupportedException Unsupported(string ability, Exception? cause) => new(
        $"ClusterSpec cannot {ability} with Akka.NET {typeof(ActorSystem).Assembly.GetName().Version} on .NET "
        + $"{Environment.Version}; use Akka.NET 1.5.75 on .NET 11 with the default runtime settings, "
        + "or a newer Paxi.TestKit", cause);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "m_stateFlags")]
    private static extern ref int FlagsOf(Task task);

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
