namespace Paxi.Actors.Scheduling;

/// <summary>
/// Sets environment variables that the libraries below Akka.Remote read once, when the process first uses a socket.
/// <list type="bullet">
/// <item>
/// Socket operations complete on the thread that polls the sockets instead of the thread pool, which saves a context
/// switch per message.
/// </item>
/// <item>
/// DotNetty's leak detection is off. It takes a stack trace for every hundredth buffer, and could only find leaks in
/// Akka's code.
/// </item>
/// </list>
/// </summary>
public static class SocketDefaults
{
    private const string InlineCompletions = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";
    private const string LeakDetection = "io.netty.leakDetection.level";

    /// <summary>Whether socket operations complete without the thread pool.</summary>
    internal static bool CompletesInline => Environment.GetEnvironmentVariable(InlineCompletions) == "1";

    /// <summary>
    /// Call this at the start of a program whose only sockets are Akka.Remote's and Kestrel's. Kestrel does no work on
    /// the completing thread, and Paxi's transport does only bounded, non-blocking work
    /// (<see cref="InlineExecution"/>). In other programs it can be harmful, because code that blocks after awaiting a
    /// socket then blocks all sockets. Variables that are already set are kept.
    /// </summary>
    public static void Prefer()
    {
        Prefer(InlineCompletions, "1");
        Prefer(LeakDetection, "disabled");
    }

    private static void Prefer(string variable, string value)
    {
        if (Environment.GetEnvironmentVariable(variable) is null)
        {
            Environment.SetEnvironmentVariable(variable, value);
        }
    }
}
