using Paxi.Actors.Configuration;

namespace Paxi.Actors.Journal;

/// <summary>
/// An empty file beside a journal that was served with access control. It stops a start with the wrong configuration
/// even if no other replica can be reached. Earlier releases ignore it.
/// </summary>
internal static class AccessMark
{
    /// <summary>Checks or creates the mark. Call it while the journal in that directory is open.</summary>
    /// <exception cref="ConfigurationException">The directory is marked, but the settings have no users.</exception>
    /// <exception cref="JournalException">The mark cannot be written.</exception>
    public static void Enforce(string directory, PaxiSettings settings)
    {
        var path = Path.Combine(directory, "access-control");
        if (File.Exists(path) == settings.Access.IsOn)
        {
            return;
        }

        if (!settings.Access.IsOn)
        {
            throw new ConfigurationException("this replica had access control, but now has no paxi.access.users and "
                + "would give every caller full access; restore that section, or to disable access control, stop all "
                + $"replicas and delete {path} on each ({settings.Source})");
        }

        try
        {
            File.WriteAllBytes(path, []);
            DirectorySync.One(directory);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw new JournalException($"{path} cannot be written: {JournalDirectory.OneLine(cause.Message)}", cause);
        }
    }
}
