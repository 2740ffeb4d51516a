using System.Collections;

namespace Paxi.Node.Cli;

/// <summary>What this process was started with and changes later. A user's command gets the original.</summary>
internal static class InheritedState
{
    private static IDictionary? s_environment;

    /// <summary>The settings of the terminal at standard input; null if there is none.</summary>
    public static byte[]? Terminal { get; private set; }

    /// <summary>Call this before the program sets any environment variable or reads from the console.</summary>
    public static void Capture()
    {
        s_environment = Environment.GetEnvironmentVariables();
        Terminal = OperatingSystem.IsWindows() ? null : Libc.ReadTerminal();
    }

    /// <summary>Returns a copy of the environment variables.</summary>
    public static Dictionary<string, string> Variables() => (s_environment ?? Environment.GetEnvironmentVariables())
        .Cast<DictionaryEntry>()
        .ToDictionary(static entry => (string)entry.Key, static entry => (string?)entry.Value ?? "");
}
