using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Reads any HOCON as Paxi reads its configuration: with encoding detection, includes, variables, and line numbers in
/// errors.
/// </summary>
internal static class HoconText
{
    /// <summary>Parses a text and its includes.</summary>
    /// <param name="source">Its name, for messages; includes are relative to it.</param>
    /// <param name="text">The HOCON.</param>
    /// <exception cref="ConfigurationException">The text is not valid HOCON.</exception>
    public static Config Parse(string source, string text) => HoconFile.Parse(source, text).Content;
}
