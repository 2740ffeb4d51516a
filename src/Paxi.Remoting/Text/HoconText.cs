using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>Any HOCON, read as Paxi reads its configuration: encodings, includes, variables, and mistakes with their line.</summary>
public static class HoconText
{
    /// <summary>A file, with what it includes.</summary>
    /// <exception cref="ConfigurationException">Not there, not readable, not HOCON; one line.</exception>
    public static Config Load(string path) => HoconFile.Load(path).Content;

    /// <summary>A text, with what it includes.</summary>
    /// <param name="source">Its name, for messages; includes are relative to it.</param>
    /// <param name="text">The HOCON.</param>
    /// <exception cref="ConfigurationException">Not HOCON; one line.</exception>
    public static Config Parse(string source, string text) => HoconFile.Parse(source, text).Content;
}
