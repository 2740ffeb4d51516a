using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Actors.Journal;

/// <summary>
/// A marker file beside a journal that was served with access control. It stops a start with the wrong configuration
/// even if no other replica can be reached. It is empty until all voters have had users.
/// </summary>
internal static class AccessMark
{
    private const string Name = "access-control";

    /// <summary>
    /// Keeps <see cref="ReplicaAdmission.Completed"/> across restarts. If the file records it, it is restored before
    /// the method returns. Otherwise the file is written when the admission completes.
    /// </summary>
    public static async Task KeepCompletionAsync(
        PaxiSettings settings, ReplicaId self, ReplicaAdmission admission, Action<string> warn)
    {
        if (!settings.Access.IsOn || settings.Journal != JournalKind.Disk)
        {
            return;
        }

        var mark = new FileInfo(Path.Combine(settings.DataDirectory, self.ToString(), Name));
        if (mark is { Exists: true, Length: > 0 })
        {
            admission.Complete();
            return;
        }

        await admission.Completed.ConfigureAwait(false);
        try
        {
            using var file = File.OpenHandle(mark.FullName, FileMode.Open, FileAccess.Write);
            RandomAccess.Write(file, "all voters have users\n"u8, 0);
            FileSync.Flush(file);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            warn($"{mark.FullName} cannot be written, so after a restart this replica may accept a voter without "
                + $"users: {JournalDirectory.OneLine(cause.Message)}");
        }
    }

    /// <summary>Checks or creates the mark. Call it while the journal in that directory is open.</summary>
    /// <exception cref="ConfigurationException">The directory is marked, but the settings have no users.</exception>
    /// <exception cref="JournalException">The mark cannot be written.</exception>
    public static void Enforce(string directory, PaxiSettings settings)
    {
        var path = Path.Combine(directory, Name);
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
