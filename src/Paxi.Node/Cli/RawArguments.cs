using System.Text.Unicode;

namespace Paxi.Node.Cli;

/// <summary>.NET replaces bytes that are not UTF-8 in arguments, which would change a key, name or value.</summary>
internal static class RawArguments
{
    public const string Error = @"paxi: an argument is not valid UTF-8; write a binary key with --escaped, where "
        + @"\udcff is the byte 0xFF, and pass a binary value on standard input";

    private const string Original = "/proc/self/cmdline";

    /// <summary>Where the original bytes are not available, every U+FFFD is taken for a replacement.</summary>
    public static bool WereReplaced(string[] arguments) => !OperatingSystem.IsWindows()
        && string.Concat(arguments).Contains('\uFFFD', StringComparison.Ordinal)
        && !(File.Exists(Original) && Utf8.IsValid(File.ReadAllBytes(Original)));
}
