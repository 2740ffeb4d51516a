namespace Paxi.Actors.Journal;

/// <summary>
/// Keeps the data of a replica from the other users of its machine, whatever the umask is. RocksDB chooses the modes of
/// its own files, so their directory protects them. On Windows, everything inherits the permissions of its parent.
/// </summary>
internal static class PrivateFiles
{
    private const UnixFileMode OwnFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OwnDirectory = OwnFile | UnixFileMode.UserExecute;
    private const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    /// <summary>Creates a directory and its missing parents. Existing ones keep their modes.</summary>
    public static DirectoryInfo CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return Directory.CreateDirectory(path);
        }

        // .NET applies the mode only to the last directory.
        if (Path.GetDirectoryName(Path.GetFullPath(path)) is { } parent && !Path.Exists(parent))
        {
            CreateDirectory(parent);
        }

        return Directory.CreateDirectory(path, OwnDirectory);
    }

    /// <summary>Creates or truncates a file that is outside a private directory.</summary>
    public static FileStream Create(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = OwnFile;
        }

        return new FileStream(path, options);
    }

    /// <summary>
    /// Makes a directory private if every user has access to it. A mode that admits only a group was chosen by the
    /// operator, and stays.
    /// </summary>
    public static void Restrict(string directory)
    {
        try
        {
            if (!OperatingSystem.IsWindows() && (File.GetUnixFileMode(directory) & Others) != 0)
            {
                File.SetUnixFileMode(directory, OwnDirectory);
            }
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // Another user owns the directory, or its file system has no modes. The operator has then chosen them.
        }
    }
}
