namespace Paxi.Actors.Configuration;

/// <summary>The limits that bound the time, memory and stack for any HOCON. <c>configure.md</c> states them.</summary>
internal static class HoconLimits
{
    public const int MaxFileBytes = 1 << 20;

    /// <summary>A file counts each time that it is included.</summary>
    public const int MaxIncludes = 1_000;

    public const int MaxIncludeDepth = 16;

    /// <summary>The characters of a text with all its includes and environment variables.</summary>
    public const int MaxCharacters = 4 << 20;

    /// <summary>The levels of keys, lists and references together.</summary>
    public const int MaxDepth = 64;

    /// <summary>
    /// The characters of all values after their references are replaced, each with its full key. The keys count because
    /// the code that walks a configuration, including Akka's, builds the full key of every value.
    /// </summary>
    public const int MaxExpandedCharacters = 8 << 20;
}
